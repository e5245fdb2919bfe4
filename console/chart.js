// A chart of columns of system_views.metrics_history, drawn by dygraphs.
import {byId, h, redraw} from "./dom.js";
import {bytes, clock, epochMillis} from "./format.js";
import {card, empty} from "./widgets.js";

/** @import {Row} from "./api.js" */

const SAMPLE_MS = 5000;
const Dygraph = Reflect.get(window, "Dygraph");
// The library's legend writes style attributes, which the content security policy forbids.
if (Dygraph) Dygraph.PLUGINS = Dygraph.PLUGINS.filter((/** @type {unknown} */ plugin) => plugin !== Dygraph.Plugins.Legend);

/** @param {string} name */
function themeColor(name) {
  const probe = document.body.appendChild(document.createElement("span"));
  probe.style.color = `var(--${name})`;
  const {color} = getComputedStyle(probe);
  probe.remove();
  return color;
}

export class Chart {
  /** @type {any} */
  #graph;
  /** @type {unknown[]} */
  #drawnFrom = [];
  /** @type {number | undefined} */
  #hoveredAt;

  /** @param {string} title @param {(value: number) => string} format @param {{label: string, field: string, color: string}[]} series */
  constructor(title, format, series) {
    this.title = title;
    this.format = format;
    this.series = series;
    this.id = `chart-${series[0].field}`;
  }

  /** @param {Row[]} samples */
  render(samples) {
    if (!Dygraph) return card(this.title, empty("No charts: dygraphs is missing. Install libjs-dygraphs and build Tholos again."));
    if (samples.length === 0) return card(this.title, empty("The first sample is due in a few seconds."));
    const sample = samples.find(row => epochMillis(row.timestamp) === this.#hoveredAt) ?? samples[samples.length - 1];
    return card(this.title, h("small.corner", {}, clock(epochMillis(sample.timestamp))),
      h("div.chart", {id: this.id, "data-opaque": true, role: "img", "aria-label": `${this.title} over time`}),
      h("div.legend", {}, this.series.map(({label, field, color}) =>
        h("span", {}, h(`i.swatch.${color}`), `${label} `, h("b", {}, this.format(sample[field]))))));
  }

  /** Draws into the element from render(), once that is in the document. @param {Row[]} samples @param {number} spanMs */
  draw(samples, spanMs) {
    const element = byId(this.id);
    const inputs = [element, samples, spanMs, themeColor("line")];
    if (!element || inputs.every((input, i) => input === this.#drawnFrom[i])) return;
    const points = this.#points(samples);
    const end = Number(points[points.length - 1][0]);
    const start = Math.max(end - spanMs, Math.min(Number(points[0][0]), end - 60_000));
    const options = {...this.#options(), dateWindow: [start, end]};
    if (element === this.#drawnFrom[0]) {
      this.#graph.updateOptions({...options, file: points});
    } else {
      this.#graph?.destroy();
      this.#graph = new Dygraph(element, points, options);
    }
    this.#drawnFrom = inputs;
  }

  /** A line has a gap where samples are missing. @param {Row[]} samples */
  #points(samples) {
    return samples.flatMap((sample, i) => {
      const time = epochMillis(sample.timestamp);
      const point = [new Date(time), ...this.series.map(({field}) => sample[field])];
      const followsGap = i > 0 && time - epochMillis(samples[i - 1].timestamp) > SAMPLE_MS;
      return followsGap ? [[new Date(time - SAMPLE_MS), ...this.series.map(() => null)], point] : [point];
    });
  }

  #options() {
    const hover = (/** @type {Event} */ _event, /** @type {number | undefined} */ time) => {
      this.#hoveredAt = time;
      redraw();
    };
    return {
      labels: ["Time", ...this.series.map(({field}) => field)],
      colors: this.series.map(({color}) => themeColor(color)),
      gridLineColor: themeColor("line"),
      axisLineColor: themeColor("line"),
      gridLineWidth: 1,
      strokeWidth: 2,
      pointSize: 2,
      fillGraph: this.series.length <= 2,
      fillAlpha: 0.08,
      includeZero: true,
      labelsKMG2: this.format === bytes,
      axisTickSize: 7,
      axisLabelFontSize: 11,
      interactionModel: {},
      axes: {x: {drawGrid: false, pixelsPerLabel: 80}, y: {axisLabelWidth: 52, axisLabelFormatter: this.format}},
      highlightCallback: hover,
      unhighlightCallback: hover,
    };
  }
}
