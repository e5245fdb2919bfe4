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
  /** While this is true, the source does not change, so nothing on its page moves. */
  isHeld = () => false;
  /** Receives the rows of each response, before the page is drawn. @type {(rows: import("./api.js").Row[]) => void} */
  onLoad = () => {};
  /** @type {number | undefined} */
  #heldSince;
  #dueAt = 0;
  #running = false;

  /** @param {string} query */
  constructor(query, periodMs = 5000) {
    this.query = query;
    this.periodMs = periodMs;
  }

  /** The rows, unless the last request failed or the next response is overdue. */
  get current() {
    return !this.error && (this.#heldSince ?? Date.now()) - this.loadedAt < this.periodMs + OVERDUE_MS ? this.rows : undefined;
  }

  get denied() {
    return this.error?.status === 403;
  }

  get unsupported() {
    return this.isOptional && this.error?.status === 400;
  }

  /** Runs the query if it is due and not running. */
  async poll() {
    this.#heldSince = this.isHeld() ? this.#heldSince ?? Date.now() : undefined;
    if (this.#running || this.#heldSince || performance.now() < this.#dueAt) return;
    this.#running = true;
    const outcome = await selectAll(this.query).catch(QueryError.from);
    this.#running = false;
    if (this.isHeld()) return;
    if (outcome instanceof QueryError) {
      this.error = outcome;
      this.warnings = [];
      if (this.denied || this.unsupported) this.rows = undefined;
    } else {
      ({rows: this.rows, warnings: this.warnings} = outcome);
      this.error = undefined;
      this.loadedAt = Date.now();
      this.onLoad(outcome.rows);
    }
    // Every refusal is a line in the audit log, so a denied query is repeated rarely.
    this.#dueAt = performance.now() + (this.denied || this.unsupported ? 300_000 : this.periodMs);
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
