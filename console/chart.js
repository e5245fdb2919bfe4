// A chart of columns of system_views.metrics_history, drawn by dygraphs.
import {byId, h, redraw} from "./dom.js";
import {spacedEvents} from "./events.js";
import {bytes, dayAndClock, duration, epochMillis} from "./format.js";
import {card, empty} from "./widgets.js";

/** @import {Row} from "./api.js" */
/** @import {ClusterEvent} from "./events.js" */
/** @typedef {{start: number, end: number, stepMs: number, samples: Row[], events: ClusterEvent[]}} Timeline */

const MARK_PX = 8;
// With more marks than this, their lines would hide the data. Only crashes keep theirs.
const MARK_LINES_MAX = 12;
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

/**
 * @param {CanvasRenderingContext2D} canvas @param {{y: number, w: number, h: number}} area
 * @param {any} graph @param {Timeline} timeline
 */
function drawMarks(canvas, area, graph, {start, end, events}) {
  const marks = spacedEvents(events, (end - start) * MARK_PX / area.w);
  canvas.save();
  for (const [color, group] of Map.groupBy(marks, mark => mark.color)) {
    canvas.fillStyle = themeColor(color);
    for (const {time, kind} of group) {
      const x = Math.round(graph.toDomXCoord(time));
      canvas.globalAlpha = 1;
      canvas.fill(new Path2D(`M${x + 0.5} ${area.y + MARK_PX}l${-MARK_PX / 2} ${-MARK_PX}h${MARK_PX}Z`));
      canvas.globalAlpha = 0.35;
      if (marks.length <= MARK_LINES_MAX || kind === "crash") canvas.fillRect(x, area.y, 1, area.h);
    }
  }
  canvas.restore();
}

/**
 * Shades each run of partial samples. A sample covers the interval before its timestamp.
 * @param {CanvasRenderingContext2D} canvas @param {{x: number, y: number, h: number}} area
 * @param {any} graph @param {Timeline} timeline
 */
function shadePartial(canvas, area, graph, {samples, stepMs}) {
  const x = (/** @type {number} */ time) => Math.max(area.x, Math.round(graph.toDomXCoord(time)));
  const shade = new Path2D();
  for (const sample of samples.filter(sample => sample.isPartial)) {
    const time = epochMillis(sample.timestamp);
    shade.rect(x(time - stepMs), area.y, x(time) - x(time - stepMs), area.h);
  }
  canvas.save();
  canvas.fillStyle = themeColor("muted");
  canvas.globalAlpha = 0.2;
  canvas.fill(shade);
  canvas.restore();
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

  /** @param {Timeline} timeline */
  render({samples, stepMs}) {
    if (!Dygraph) return card(this.title, empty("No charts: dygraphs is missing. Install libjs-dygraphs and build Tholos again."));
    if (samples.length === 0) return card(this.title, empty(`The first sample is due within ${duration(stepMs / 1000)}.`));
    const sample = samples.find(row => epochMillis(row.timestamp) === this.#hoveredAt) ?? samples[samples.length - 1];
    return card(this.title, h("small.corner", {}, sample.isPartial && "Partial · ", dayAndClock(epochMillis(sample.timestamp))),
      h("div.chart", {id: this.id, "data-opaque": true, role: "img", "aria-label": `${this.title} over time`}),
      h("div.legend", {}, this.series.map(({label, field, color}) =>
        h("span", {}, h(`i.swatch.${color}`), `${label} `, h("b", {}, this.format(sample[field]))))));
  }

  /** Draws into the element from render(), once that is in the document. @param {Timeline} timeline */
  draw(timeline) {
    const element = byId(this.id);
    const inputs = [element, timeline, themeColor("line")];
    if (!element || inputs.every((input, i) => input === this.#drawnFrom[i])) return;
    const points = this.#points(timeline);
    /** @type {(canvas: CanvasRenderingContext2D, area: any, graph: any) => void} */
    const underlayCallback = (canvas, area, graph) => {
      shadePartial(canvas, area, graph, timeline);
      drawMarks(canvas, area, graph, timeline);
    };
    const spanMs = timeline.end - timeline.start;
    // The margin leaves room for a mark at either end.
    const dateWindow = [timeline.start - spanMs / 100, timeline.end + spanMs / 100];
    const options = {...this.#options(spanMs), dateWindow, underlayCallback};
    if (element === this.#drawnFrom[0]) {
      this.#graph.updateOptions({...options, file: points});
    } else {
      this.#graph?.destroy();
      this.#graph = new Dygraph(element, points, options);
    }
    this.#drawnFrom = inputs;
  }

  /** A line has a gap where samples are missing. @param {Timeline} timeline */
  #points({samples, stepMs}) {
    return samples.flatMap((sample, i) => {
      const time = epochMillis(sample.timestamp);
      const point = [new Date(time), ...this.series.map(({field}) => sample[field])];
      const followsGap = i > 0 && time - epochMillis(samples[i - 1].timestamp) > stepMs;
      return followsGap ? [[new Date(time - stepMs), ...this.series.map(() => null)], point] : [point];
    });
  }

  /** @param {number} spanMs */
  #options(spanMs) {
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
      // Labels without seconds are narrower.
      axes: {x: {drawGrid: false, pixelsPerLabel: spanMs > 600_000 ? 50 : 80}, y: {axisLabelWidth: 52, axisLabelFormatter: this.format}},
      highlightCallback: hover,
      unhighlightCallback: hover,
    };
  }
}
