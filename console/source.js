// A query that is polled while its page is visible, with its latest rows and whether they are current.
import {QueryError, selectAll} from "./api.js";
import {redraw} from "./dom.js";

const OVERDUE_MS = 8000;

export class Source {
  /** @type {import("./api.js").Row[] | undefined} */
  rows;
  /** @type {string[]} */
  warnings = [];
  /** @type {QueryError | undefined} */
  error;
  loadedAt = 0;
  isOptional = false;
  #dueAt = 0;
  #running = false;

  /** @param {string} query */
  constructor(query, periodMs = 5000) {
    this.query = query;
    this.periodMs = periodMs;
  }

  /** The rows, unless the last request failed or the next response is overdue. */
  get current() {
    return !this.error && Date.now() - this.loadedAt < this.periodMs + OVERDUE_MS ? this.rows : undefined;
  }

  get denied() {
    return this.error?.status === 403;
  }

  get unsupported() {
    return this.isOptional && this.error?.status === 400;
  }

  /** Runs the query if it is due and not running. */
  async poll() {
    if (this.#running || performance.now() < this.#dueAt) return;
    this.#running = true;
    try {
      ({rows: this.rows, warnings: this.warnings} = await selectAll(this.query));
      this.error = undefined;
      this.loadedAt = Date.now();
    } catch (error) {
      this.error = QueryError.from(error);
      this.warnings = [];
      if (this.denied || this.unsupported) this.rows = undefined;
    }
    // Every refusal is a line in the audit log, so a denied query is repeated rarely.
    this.#dueAt = performance.now() + (this.denied || this.unsupported ? 300_000 : this.periodMs);
    this.#running = false;
    redraw();
  }
}

/** @param {string} name A table of system_views. @param {number} [periodMs] */
export function view(name, periodMs) {
  return new Source(`SELECT * FROM system_views.${name}`, periodMs);
}

/** A view that older nodes lack, which a load balancer may choose during an upgrade. @param {string} name @param {number} periodMs */
export function optionalView(name, periodMs) {
  return Object.assign(view(name, periodMs), {isOptional: true});
}
