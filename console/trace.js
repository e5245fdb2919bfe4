// Loads a trace from system_traces, and draws it as a timeline with a lane for each node.
import {loginSignal, QueryError, selectAll} from "./api.js";
import {h, redraw, svg} from "./dom.js";
import {millis} from "./format.js";
import {table} from "./grid.js";
import {named} from "./names.js";
import {banner, button, card, empty} from "./widgets.js";

/** @typedef {{node: string, atMs: number, activity: string}} Step */

// Traces are written asynchronously, and a slow replica's steps arrive after the response.
const PAUSES_MS = [100, 400, 1000, 2000, 5000];

/** The time of a timeuuid, in units of 100 ns. The coordinator's clock stamps all ids of a trace. @param {string} uuid */
function ticks(uuid) {
  const [low, middle, high] = uuid.split("-");
  return BigInt(`0x${high.slice(1)}${middle}${low}`);
}

/** @param {Step[]} steps @param {string} coordinator @param {number} durationMs */
function timeline(steps, coordinator, durationMs) {
  const endMs = steps.reduce((end, step) => Math.max(end, step.atMs), durationMs) || 1;
  const x = (/** @type {number} */ ms) => `${100 * ms / endMs}%`;
  const lanes = [...Map.groupBy(steps, step => step.node)];
  const color = (/** @type {string} */ node) => `color${lanes.findIndex(([name]) => name === node) % 6}`;
  return [
    h("div.timeline", {},
      lanes.map(([node, own]) => h("div.lane", {},
        h("span", {}, h("b", {}, named(node)), h("small", {}, node === coordinator ? " coordinator" : " replica")),
        svg("svg", {class: color(node), role: "img", "aria-label": `Steps on ${named(node)}`},
          svg("rect", {x: x(own[0].atMs), width: x(own[own.length - 1].atMs - own[0].atMs), y: 6, height: 16, rx: 3}),
          own.map(step => svg("circle", {cx: x(step.atMs), cy: 14, r: 5},
            svg("title", {}, `${millis(step.atMs)}: ${named(step.activity)}`)))))),
      h("div.axis", {}, [0, 0.5, 1].map(part => h("small", {}, millis(part * endMs))))),
    table("Steps", [h("th.figure", {}, "Time"), h("th", {}, "Node"), h("th", {}, "Activity")], steps.map(step => h("tr", {},
      h("td.figure", {}, millis(step.atMs)), h("td", {}, h(`i.swatch.${color(step.node)}`), named(step.node)),
      h("td.code", {}, named(step.activity))))),
  ];
}

export class Trace {
  /** @type {import("./api.js").Row | undefined} */
  #session;
  /** @type {Step[]} */
  #steps = [];
  #error = "";
  #loading = false;

  /** Starts to load the trace. @param {string} id */
  constructor(id) {
    this.id = id;
    this.#load();
  }

  async #load() {
    this.#loading = true;
    this.#error = "";
    const signal = loginSignal();
    try {
      for (const pause of PAUSES_MS) {
        await new Promise(resolve => setTimeout(resolve, pause));
        const [sessions, events] = await Promise.all(["sessions", "events"].map(name =>
          selectAll(`SELECT * FROM system_traces.${name} WHERE session_id = ${this.id}`, signal)));
        this.#session ??= sessions.rows[0];
        // Another replica may have received fewer events so far.
        if (events.rows.length < this.#steps.length) continue;
        this.#steps = events.rows.map(event => ({
          node: `${event.source}:${event.source_port}`,
          atMs: Math.max(0, Number(ticks(event.event_id) - ticks(this.id)) / 10_000),
          activity: event.activity,
        }));
        redraw();
      }
    } catch (error) {
      this.#error = QueryError.from(error).message;
    }
    this.#loading = false;
    redraw();
  }

  render() {
    const session = this.#session;
    return card("Trace",
      this.#error && banner("critical", `The trace could not be read. ${named(this.#error)}`),
      session ? timeline(this.#steps, `${session.coordinator}:${session.coordinator_port}`, session.duration / 1000)
        : !this.#error && empty(this.#loading ? "Waiting for the trace…" : "The trace has not been written yet."),
      h("div.toolbar.spread", {}, h("small", {}, `Session ${this.id}`), button("Reload trace", () => this.#load(), !this.#loading)));
  }
}
