// One execution of a statement from the Query page: its pages, its error and its trace.
import {execute, executeWrite, QueryError} from "./api.js";
import {checkColumns, CSV_BOUND, downloadCsv, isNumeric} from "./csv.js";
import {h, redraw} from "./dom.js";
import {millis, plural} from "./format.js";
import {table} from "./grid.js";
import {named} from "./names.js";
import {Trace} from "./trace.js";
import {banner, button, card, empty} from "./widgets.js";

/** @import {Result, Statement} from "./api.js" */
/** @typedef {Result & {hasMore: boolean, elapsedMs?: number, trace?: Trace}} ResultPage */

const PAGE_ROWS = 100;

/** Only such a statement may be stopped or run again. @param {string} query */
function isRead(query) {
  return /^\s*(select|desc|describe|list|use)\b/i.test(query.replace(/\/\*[^]*?\*\/|(--|\/\/)[^\n]*/g, " "));
}

/** @param {Result} page */
function resultTable({columns = [], rows = []}) {
  const kinds = columns.map(({type}) => isNumeric(type) ? "value figure" : "value");
  return table("Rows", columns.map(({name, type}, i) => h("th", {class: kinds[i]}, name, h("small", {}, type))),
    rows.map(row => h("tr", {}, row.map((value, i) => h("td", {class: kinds[i]}, h("div", {}, value ?? h("i.note", {}, "null")))))));
}

export class Execution {
  /** @type {ResultPage[]} */
  #pages = [];
  #index = 0;
  /** The latest response. @type {Result | undefined} */
  #response;
  /** Rows that were read beyond the last page. @type {any[][]} */
  #surplus = [];
  /** Set while a request runs. @type {AbortController | undefined} */
  #running;
  /** @type {[import("./widgets.js").Tone, string][]} */
  #messages = [];
  /** @type {Trace | undefined} */
  #errorTrace;

  /** @param {Statement} statement */
  constructor(statement) {
    this.statement = statement;
    this.isRead = isRead(statement.query);
  }

  get busy() {
    return this.#running !== undefined;
  }

  get canStop() {
    return this.busy && this.isRead;
  }

  /** The keyspace that a USE has chosen. */
  get keyspace() {
    return this.#response?.keyspace;
  }

  stop() {
    this.#running?.abort();
  }

  /** Shows a page that was read before, or reads the next one. Page 0 executes the statement, once. @param {number} index */
  turnTo(index) {
    return this.#attempt("", async signal => {
      if (index === this.#pages.length) this.#pages.push(await this.#nextPage(signal));
      this.#index = index;
    });
  }

  /**
   * A full response has a paging state even if no row follows, so this reads one row more than it shows.
   * @param {AbortSignal} signal @returns {Promise<ResultPage>}
   */
  async #nextPage(signal) {
    const previous = this.#response;
    if (previous && (!previous.paging_state || this.#surplus.length > PAGE_ROWS)) return this.#takePage({...previous, warnings: []});
    const began = performance.now();
    const response = await (this.isRead ? execute : executeWrite)(
      {...this.statement, page_size: PAGE_ROWS + 1 - this.#surplus.length, paging_state: previous?.paging_state}, signal);
    if (previous) checkColumns(previous, response);
    this.#response = response;
    this.#surplus = this.#surplus.concat(response.rows ?? []);
    const trace = response.tracing_id ? new Trace(response.tracing_id) : undefined;
    return {...this.#takePage(response), elapsedMs: performance.now() - began, trace};
  }

  /** @param {Result} response @returns {ResultPage} */
  #takePage(response) {
    const rows = response.rows && this.#surplus.splice(0, PAGE_ROWS);
    return {...response, rows, hasMore: this.#surplus.length > 0 || Boolean(response.paging_state)};
  }

  /** A read runs again, so that the file does not mix old and new rows. A write has its whole result in one response. */
  #download() {
    return this.#attempt("Nothing was downloaded. ", async signal => {
      const {count, warnings} = await downloadCsv(this.statement, this.isRead ? undefined : this.#response, signal, rows => {
        this.#messages = [["notice", `Read ${plural(rows, "row")} so far…`]];
        redraw();
      });
      this.#messages = [[warnings.length ? "warning" : "good", [`Downloaded ${plural(count, "row")}.`, ...warnings.map(named)].join("\n")]];
    });
  }

  /** @param {string} errorPrefix @param {(signal: AbortSignal) => Promise<void>} action */
  async #attempt(errorPrefix, action) {
    this.#running = new AbortController();
    this.#messages = [];
    this.#errorTrace = undefined;
    redraw();
    try {
      await action(this.#running.signal);
    } catch (error) {
      this.#report(errorPrefix, QueryError.from(error));
    }
    this.#running = undefined;
    redraw();
  }

  /** @param {string} prefix @param {QueryError} error */
  #report(prefix, {message, status, tracingId, hadNoEffect, isAborted}) {
    // The refusal of a statement can repeat parts of it.
    this.#messages = [[isAborted ? "notice" : "critical", prefix + (status >= 500 ? named(message) : message)]];
    if (tracingId) this.#errorTrace = new Trace(tracingId);
    if (this.isRead || this.#response) return;
    if (!hadNoEffect) {
      this.#messages.push(["warning", "The outcome is unknown: the statement may have been applied. Check before you run it again."]);
    } else if (status === 0 || status >= 500) {
      this.#messages.push(["notice", "The statement was not applied."]);
    }
  }

  render() {
    const page = this.#pages.at(this.#index);
    return [
      card("Result", this.#messages.map(message => banner(...message)), page?.warnings.map(warning => banner("warning", named(warning))),
        page ? this.#page(page) : this.busy && empty("Running…")),
      (this.#errorTrace ?? page?.trace)?.render(),
    ];
  }

  /** @param {ResultPage} page */
  #page(page) {
    if (!page.rows) return banner("good", page.keyspace ? `The keyspace is now ${page.keyspace}.` : `Done in ${millis(page.elapsedMs)}.`);
    return [
      h("div.toolbar", {},
        h("span.note.grow", {role: "status"}, `Page ${this.#index + 1} · ${plural(page.rows.length, "row")}`,
          page.elapsedMs !== undefined && ` · ${millis(page.elapsedMs)}`),
        button("Previous", () => this.turnTo(this.#index - 1), !this.busy && this.#index > 0),
        button("Next", () => this.turnTo(this.#index + 1), !this.busy && page.hasMore),
        button("Download CSV", () => this.#download(), !this.busy)),
      h("div.result", {"data-key": this.#index}, resultTable(page)),
      page.rows.length === 0 && empty(page.hasMore ? "This page is empty, but more follow." : "No rows."),
      this.isRead && h("small", {}, `The download reads all rows again, up to ${CSV_BOUND}.`),
    ];
  }
}
