// The client of POST /console/query (docs/internals/console.md).

/** @typedef {Record<string, any>} Row */
/**
 * @typedef {{query: string, keyspace?: string, consistency?: string, page_size?: number, paging_state?: string,
 *   tracing?: boolean, as_text?: boolean, request_time?: number}} Statement
 * @typedef {{role: string, warnings: string[], columns?: {name: string, type: string}[], rows?: any[][],
 *   paging_state?: string, tracing_id?: string, keyspace?: string}} Result
 */

// The node's own timeout is 10 s, and its error is the more informative one.
const TIMEOUT_MS = 15_000;
export const NODE_TIME = "SELECT toUnixTimestamp(now()) AS node_ms FROM system.local";
let authorization = "";
let login = new AbortController();

export class QueryError extends Error {
  /**
   * @param {string} message
   * @param {{status?: number, tracingId?: string, hadNoEffect?: boolean, isUnanswered?: boolean, isAborted?: boolean}} facts
   */
  constructor(message, {status = 0, tracingId, hadNoEffect = false, isUnanswered = false, isAborted = false} = {}) {
    super(message);
    /** The HTTP status, or 0 without one. */
    this.status = status;
    this.tracingId = tracingId;
    this.hadNoEffect = hadNoEffect;
    this.isUnanswered = isUnanswered;
    this.isAborted = isAborted;
  }

  /** @param {unknown} error */
  static from(error) {
    return error instanceof QueryError ? error : new QueryError(String(error));
  }
}

/** Keeps the credentials in memory only. @param {string} role @param {string} password */
export function setCredentials(role, password) {
  forgetCredentials();
  authorization = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${role}:${password}`)))}`;
}

/** Also aborts all requests that were made with them. */
export function forgetCredentials() {
  authorization = "";
  login.abort();
  login = new AbortController();
}

/** Aborts when the present login ends. Work that pauses between its requests passes it on, so that it never runs as the next role. */
export function loginSignal() {
  return login.signal;
}

export function hasCredentials() {
  return authorization !== "";
}

/**
 * Executes a statement once, and returns one page. A 401 also raises the window's event "unauthenticated".
 * @param {Statement} statement @param {AbortSignal} [signal] @returns {Promise<Result>}
 */
export async function execute(statement, signal = login.signal, withId = true) {
  const aborted = AbortSignal.any([signal, login.signal]);
  const sent = authorization;
  // A browser resends a request by itself if a reused connection breaks.
  const requestId = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(16))));
  let response, body;
  try {
    response = await fetch("query", {
      method: "POST",
      headers: {"Content-Type": "application/json", ...(sent && {Authorization: sent})},
      body: JSON.stringify({...statement, ...(withId && {request_id: requestId})}),
      signal: AbortSignal.any([aborted, AbortSignal.timeout(TIMEOUT_MS)]),
    });
    body = response.headers.get("Content-Type")?.includes("json") ? await response.json() : {error: await response.text()};
  } catch {
    if (aborted.aborted) throw new QueryError("The statement was cancelled.", {isAborted: true});
    throw new QueryError(`The node at ${location.host} did not respond.`, {isUnanswered: true});
  }
  const {status} = response;
  if (response.ok && body.error === undefined) return body;
  // With an id, some writes run as transactions, which have limits and need a quorum. The refused attempt had no effect.
  if (withId && body.cause === "REQUEST_ID") return execute(statement, aborted, false);
  if (status === 401 && sent === authorization) {
    authorization = "";
    dispatchEvent(new CustomEvent("unauthenticated", {detail: sent && body.error}));
  }
  throw new QueryError(body.error, {status, tracingId: body.tracing_id, hadNoEffect: body.no_effect ?? (status >= 400 && status < 500)});
}

/**
 * Executes a statement that may write. The node derives its timestamp and its uuid() and now() values from the id and the time,
 * so that a repeated request writes the same. The time is the node's own, because the browser's may be hours off.
 * @param {Statement} statement @param {AbortSignal} signal
 */
export async function executeWrite(statement, signal) {
  const clock = await execute({query: NODE_TIME, consistency: "ONE"}, signal).catch(error => {
    throw Object.assign(error, {hadNoEffect: true});
  });
  return execute({...statement, request_time: clock.rows?.[0][0] * 1000}, signal);
}

/** The warnings of a page that still hold when all pages have been read. @param {Result} page */
export function lastingWarnings(page) {
  return page.warnings.filter(warning => !warning.startsWith("The page is short"));
}

/** Reads all pages of a query, as objects keyed by column name. @param {string} query @param {AbortSignal} [signal] */
export async function selectAll(query, signal) {
  /** @type {Row[]} */
  const rows = [];
  /** @type {Set<string>} */
  const warnings = new Set();
  let pagingState = "";
  do {
    const page = await execute({query, consistency: "ONE", page_size: 5000, paging_state: pagingState}, signal);
    for (const cells of page.rows ?? []) rows.push(Object.fromEntries((page.columns ?? []).map(({name}, i) => [name, cells[i]])));
    for (const warning of lastingWarnings(page)) warnings.add(warning);
    pagingState = page.paging_state ?? "";
  } while (pagingState);
  return {rows, warnings: [...warnings]};
}

/** Quotes the parts of a name for CQL: "shop"."Orders". @param {string[]} names */
export function quoted(...names) {
  return names.map(name => `"${name.replaceAll('"', '""')}"`).join(".");
}
