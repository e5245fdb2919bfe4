// The Overview's charts and events, over a range that the user chooses.
import {Chart} from "./chart.js";
import {h, redraw} from "./dom.js";
import {absences, distinctEvents, eventGrid, eventLegend} from "./events.js";
import {bytes, capitalized, epochMillis, millis, nodeNow, number} from "./format.js";
import {named} from "./names.js";
import {optionalView, view} from "./source.js";
import {card, empty, loaded, select} from "./widgets.js";

/** @import {Row} from "./api.js" */
/** @import {Source} from "./source.js" */

const MINUTE_MS = 60_000;
/** @type {Record<string, number>} */
const RANGE_MINUTES = {"10 minutes": 10, "1 hour": 60, "12 hours": 12 * 60, "48 hours": 48 * 60};

/**
 * Sets `isPartial` in the samples that lack a node. Their count of nodes reveals that only if it was higher before, because a join
 * raises it too.
 * @param {Row[]} samples @param {import("./events.js").Period[]} periods In these, a node is known to be missing. @returns {Row[]}
 */
function markPartial(samples, periods) {
  let nodesMax = 0;
  return samples.map(sample => {
    nodesMax = Math.max(nodesMax, sample.nodes ?? 0);
    const time = epochMillis(sample.timestamp);
    return {...sample, isPartial: sample.nodes < nodesMax || periods.some(({from, to}) => from < time && time <= to)};
  });
}

export class Activity {
  #nodes;
  #lastHour = view("metrics_history");
  #lastDays = optionalView("metrics_history_48h", 30_000);
  #events = optionalView("events", 10_000);
  #range = "10 minutes";
  #grid = eventGrid();
  /** @type {{inputs: unknown[], timeline: import("./chart.js").Timeline} | undefined} */
  #cached;
  #charts = [
    new Chart("Requests per second", number, [
      {label: "Reads", field: "reads_per_second", color: "color0"},
      {label: "Writes", field: "writes_per_second", color: "color1"}]),
    new Chart("Latency", millis, [
      {label: "Read p99", field: "read_p99th_ms", color: "color0"},
      {label: "p50", field: "read_p50th_ms", color: "color2"},
      {label: "Write p99", field: "write_p99th_ms", color: "color1"},
      {label: "p50", field: "write_p50th_ms", color: "color3"}]),
    new Chart("Errors per second", number, [{label: "Failed or rejected", field: "errors_per_second", color: "critical"}]),
    new Chart("Data size", bytes, [{label: "Nodes that responded", field: "load_bytes", color: "color2"}]),
  ];

  /** @param {Source} nodes Reads system_views.nodes. */
  constructor(nodes) {
    this.#nodes = nodes;
  }

  get latestSample() {
    return this.#lastHour.current?.at(-1);
  }

  sources() {
    return [...new Set([this.#lastHour, this.#history, this.#events])];
  }

  render() {
    const timeline = this.#timeline();
    return [
      h("div.toolbar.spread", {}, h("h2", {}, "Activity"), select("Last", Object.keys(RANGE_MINUTES), this.#range, range => {
        this.#range = range;
        redraw();
      })),
      loaded(this.#history, () => this.#chartList(timeline)),
      card("Events", loaded(this.#events, () => [eventLegend(timeline.events), this.#grid.render(timeline.events)])),
    ];
  }

  draw() {
    for (const chart of this.#charts) chart.draw(this.#timeline());
  }

  /** @param {import("./chart.js").Timeline} timeline */
  #chartList(timeline) {
    // No sample is due from a node with `statement_statistics: false`, which a warning names.
    const [warning] = this.#history.warnings;
    if (timeline.samples.length === 0 && warning) return empty(`There are no charts. ${capitalized(named(warning))}.`);
    return [
      h("div.pair", {}, this.#charts.map(chart => chart.render(timeline))),
      timeline.samples.some(sample => sample.isPartial && epochMillis(sample.timestamp) >= timeline.start) && h("small", {},
        "Shaded samples are partial: they lack the requests and data of a node that was down, does not respond, or has left."),
    ];
  }

  /** Each node keeps its own history, so one that does not respond is missing from all samples. */
  get #lacksNode() {
    return this.#nodes.rows?.some(node => node.state !== "JOINING" && !node.responded);
  }

  get #history() {
    return RANGE_MINUTES[this.#range] > 60 ? this.#lastDays : this.#lastHour;
  }

  /** It stays the same object until its inputs change, so that a hover does not draw the charts again. */
  #timeline() {
    const inputs = [this.#range, this.#lastHour.rows, this.#lastDays.rows, this.#events.rows, this.#lacksNode];
    if (!this.#cached?.inputs.every((input, i) => input === inputs[i])) this.#cached = {inputs, timeline: this.#newTimeline()};
    return this.#cached.timeline;
  }

  /** The range ends with the nodes' latest record, because the browser's clock may differ from theirs. */
  #newTimeline() {
    const stepMs = this.#history === this.#lastHour ? 5000 : 5 * MINUTE_MS;
    const events = distinctEvents(this.#events.rows ?? []);
    const samples = markPartial(this.#history.rows ?? [], this.#lacksNode ? [{from: -Infinity, to: Infinity}] : absences(events));
    const times = [samples[0], samples.at(-1), this.#lastHour.rows?.at(-1)].flatMap(row => row ? epochMillis(row.timestamp) : []);
    if (times.length === 0) times.push(nodeNow());
    // A node with a wrong clock must not push the samples out of the range with one event.
    const limit = Math.max(...times) + MINUTE_MS;
    times.push(...events.map(event => event.time).filter(time => time <= limit));
    const end = Math.max(...times);
    const start = Math.max(end - RANGE_MINUTES[this.#range] * MINUTE_MS, Math.min(...times, end - 12 * stepMs));
    return {start, end, stepMs, samples, events: events.filter(event => event.time >= start)};
  }
}
