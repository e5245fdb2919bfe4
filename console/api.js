// The client of POST /console/query (docs/internals/console.md).

/** @typedef {Record<string, any>} Row */
/**
 * @typedef {{query: string, keyspace?: string, consistency?: string, page_size?: number, paging_state?: string,
 *   tracing?: boolean, as_text?: boolean}} Statement
 * @typedef {{role: string, warnings: string[], columns?: {name: string, type: string}[], rows?: any[][],
 *   paging_state?: string, tracing_id?: string, keyspace?: string}} Result
 */

// The node's own timeout is 10 s, and its error is the more informative one.
const TIMEOUT_MS = 15_000;
let authorization = "";

export class QueryError extends Error {
  /** @param {string} message @param {number} status The HTTP status, or 0 without one. @param {string} [tracingId] */
  constructor(message, status = 0, tracingId) {
    super(message);
    this.status = status;
    this.tracingId = tracingId;
  }

  /** @param {unknown} error */
  static from(error) {
    return error instanceof QueryError ? error : new QueryError(String(error));
  }
}

/** Keeps the credentials in memory only. @param {string} role @param {string} password */
export function setCredentials(role, password) {
  authorization = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${role}:${password}`)))}`;
}

export function hasCredentials() {
  return authorization !== "";
}

/**
 * Executes a statement once, and returns one page. A 401 also raises the window's event "unauthenticated".
 * @param {Statement} statement @returns {Promise<Result>}
 */
export async function execute(statement, withId = true) {
  const sent = authorization;
  // A browser resends a request by itself if a reused connection breaks.
  const requestId = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(16))));
  let response, body;
  try {
    response = await fetch("query", {
      method: "POST",
      headers: {"Content-Type": "application/json", ...(sent && {Authorization: sent})},
      body: JSON.stringify({...statement, ...(withId && {request_id: requestId})}),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    body = response.headers.get("Content-Type")?.includes("json") ? await response.json() : {error: await response.text()};
  } catch {
    throw new QueryError(`The node at ${location.host} did not respond.`);
  }
  if (response.ok && body.error === undefined) return body;
  // With an id, some writes need a quorum that their own level does not. The refused attempt had no effect.
  if (withId && response.status === 503 && /SERIAL requires/.test(body.error) && /(ONE|ANY)$/.test(statement.consistency ?? ""))
    return execute(statement, false);
  if (response.status === 401 && sent === authorization) {
    authorization = "";
    dispatchEvent(new CustomEvent("unauthenticated", {detail: sent && body.error}));
  }
  throw new QueryError(body.error, response.status, body.tracing_id);
}

/** Reads all pages of a query, as objects keyed by column name. @param {string} query */
export async function selectAll(query) {
  /** @type {Row[]} */
  const rows = [];
  /** @type {Set<string>} */
  const warnings = new Set();
  let pagingState = "";
  do {
    const page = await execute({query, consistency: "ONE", page_size: 5000, paging_state: pagingState});
    for (const cells of page.rows ?? []) rows.push(Object.fromEntries((page.columns ?? []).map(({name}, i) => [name, cells[i]])));
    for (const warning of page.warnings) warnings.add(warning);
    pagingState = page.paging_state ?? "";
  } while (pagingState);
  return {rows, warnings: [...warnings]};
}

/** Quotes the parts of a name for CQL: "shop"."Orders". @param {string[]} names */
export function quoted(...names) {
  return names.map(name => `"${name.replaceAll('"', '""')}"`).join(".");
}
