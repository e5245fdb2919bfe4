// Downloads all pages of a result as CSV (RFC 4180) for a spreadsheet.
import {execute, lastingWarnings, QueryError} from "./api.js";
import {number} from "./format.js";

/** @import {Result, Statement} from "./api.js" */

// The browser holds the whole file in memory.
const ROWS_MAX = 100_000;
const MIB_MAX = 64;
export const CSV_BOUND = `${number(ROWS_MAX)} rows or ${MIB_MAX} MiB`;

/** @param {string} type */
export function isNumeric(type) {
  return /^((tiny|small|big|var)?int|counter|decimal|float|double)$/.test(type);
}

/** An apostrophe keeps a spreadsheet from evaluating text. Null is an empty field. @param {string | null} value */
function field(value, type = "text") {
  if (value === null) return "";
  if (isNumeric(type) || type === "duration") return value;
  const isFormula = /^[\t\r\n]|^[\s\p{C}]*[-=+@－＝＋＠]/u.test(value);
  return `"${isFormula ? "'" : ""}${value.replaceAll('"', '""')}"`;
}

/** @param {Blob} file */
function save(file) {
  const link = Object.assign(document.createElement("a"), {href: URL.createObjectURL(file), download: "result.csv"});
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Throws unless two pages of a result fit together. @param {Result} earlier @param {Result} later */
export function checkColumns(earlier, later) {
  if (JSON.stringify(earlier.columns) !== JSON.stringify(later.columns)) throw new QueryError("The columns changed. Run the query again.");
}

/**
 * Saves the whole result, or throws and saves nothing.
 * @param {Statement} statement @param {Result | undefined} first The first page. Without it, the statement is executed again.
 * @param {AbortSignal} signal @param {(rows: number) => void} onProgress
 */
export async function downloadCsv(statement, first, signal, onProgress) {
  const read = (pagingState = "") => execute({...statement, tracing: false, page_size: 5000, paging_state: pagingState}, signal);
  first ??= await read();
  const columns = first.columns ?? [];
  const warnings = new Set(lastingWarnings(first));
  let file = new Blob([`\uFEFF${columns.map(({name}) => field(name)).join(",")}\r\n`]);
  let count = 0;
  for (let page = first; ;) {
    const lines = (page.rows ?? []).map(row => `${row.map((value, i) => field(value, columns[i].type)).join(",")}\r\n`);
    file = new Blob([file, lines.join("")], {type: "text/csv;charset=utf-8"});
    count += lines.length;
    if (count > ROWS_MAX || file.size > MIB_MAX * 2 ** 20) {
      throw new QueryError(`The result exceeds ${CSV_BOUND}. Add a LIMIT, or use COPY TO in tholos cql.`);
    }
    if (!page.paging_state) break;
    onProgress(count);
    page = await read(page.paging_state);
    checkColumns(first, page);
    for (const warning of lastingWarnings(page)) warnings.add(warning);
  }
  save(file);
  return {count, warnings: [...warnings]};
}
