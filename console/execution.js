// One execution of a statement from the Query page: its pages, its error and its trace.
import {execute, QueryError} from "./api.js";
import {CSV_BOUND, downloadCsv, isNumeric} from "./csv.js";
import {h, redraw} from "./dom.js";
import {millis, plural} from "./format.js";
import {table} from "./grid.js";
import {Trace} from "./trace.js";
import {banner, button, card, empty} from "./widgets.js";

/** @import {Result, Statement} from "./api.js" */

/** A 4xx status is a rejection. After any other failure, replicas may have applied a write. @param {string} query @param {number} status */
function isOutcomeUnknown(query, status) {
  const words = query.replace(/\/\*[^]*?\*\/|(--|\/\/).*/g, " ");
  return !(status >= 400 && status < 500) && !/^\s*(select|desc|describe|list|use)\b/i.test(words);
}

/** @param {Result} page */
function resultTable({columns = [], rows = []}) {
  const kinds = columns.map(({type}) => isNumeric(type) ? "value figure" : "value");
  return table("Rows", columns.map(({name, type}, i) => h("th", {class: kinds[i]}, name, h("small", {}, type))),
    rows.map(row => h("tr", {}, row.map((value, i) => h("td", {class: kinds[i]}, h("div", {}, value ?? h("i.note", {}, "null")))))));
}

export class Execution {
  busy = false;
  /** @type {Result[]} */
  pages = [];
  #index = 0;
  #elapsedMs = 0;
  /** @type {[import("./widgets.js").Tone, string][]} */
  #messages = [];
  /** @type {Trace | undefined} */
  #trace;

  /** @param {Statement} statement */
  constructor(statement) {
    this.statement = statement;
  }

  /** Shows a page that was read before, or reads the next one. Page 0 executes the statement, once. @param {number} index */
  turnTo(index) {
    return this.#attempt("", async () => {
      if (index === this.pages.length) {
        const began = performance.now();
        const page = await execute({...this.statement, paging_state: this.pages.at(-1)?.paging_state});
        this.#elapsedMs += performance.now() - began;
        this.pages.push(page);
        if (page.tracing_id) this.#trace = new Trace(page.tracing_id);
      }
      this.#index = index;
    });
  }

  #download() {
    return this.#attempt("Nothing was downloaded. ", async () => {
      const {count, warnings} = await downloadCsv(this.statement, this.pages[0], rows => {
        this.#messages = [["notice", `Read ${plural(rows, "row")} so far…`]];
        redraw();
      });
      this.#messages = [[warnings.length ? "warning" : "good", [`Downloaded ${plural(count, "row")}.`, ...warnings].join("\n")]];
    });
  }

  /** @param {string} errorPrefix @param {() => Promise<void>} action */
  async #attempt(errorPrefix, action) {
    this.busy = true;
    this.#messages = [];
    redraw();
    try {
      await action();
    } catch (error) {
      const {message, status, tracingId} = QueryError.from(error);
      this.#messages = [["critical", errorPrefix + message]];
      if (this.pages.length === 0 && isOutcomeUnknown(this.statement.query, status)) {
        this.#messages.push(["warning", "The outcome is unknown: the statement may have been applied. Check before you run it again."]);
      }
      if (tracingId) this.#trace = new Trace(tracingId);
    }
    this.busy = false;
    redraw();
  }

  render() {
    const page = this.pages.at(this.#index);
    return [
      card("Result", this.#messages.map(message => banner(...message)), page?.warnings.map(warning => banner("warning", warning)),
        page ? this.#page(page) : this.busy && empty("Running…")),
      this.#trace?.render(),
    ];
  }

  /** @param {Result} page */
  #page(page) {
    if (!page.rows) return banner("good", page.keyspace ? `The keyspace is now ${page.keyspace}.` : `Done in ${millis(this.#elapsedMs)}.`);
    return [
      h("div.toolbar", {},
        h("span.note.grow", {role: "status"}, `Page ${this.#index + 1} · ${plural(page.rows.length, "row")} · ${millis(this.#elapsedMs)}`),
        button("Previous", () => this.turnTo(this.#index - 1), !this.busy && this.#index > 0),
        button("Next", () => this.turnTo(this.#index + 1), !this.busy && Boolean(page.paging_state)),
        button("Download CSV", () => this.#download(), !this.busy)),
      h("div.result", {"data-key": this.#index}, resultTable(page)),
      page.rows.length === 0 && empty(page.paging_state ? "This page is empty, but more follow." : "No rows."),
      h("small", {}, `The download has all pages, up to ${CSV_BOUND}.`),
    ];
  }
}
