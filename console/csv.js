// Downloads all pages of a result as CSV (RFC 4180) for a spreadsheet.
import {execute, QueryError} from "./api.js";
import {number} from "./format.js";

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
  if (isNumeric(type) && /^-?\d/.test(value)) return value;
  const isFormula = /^[\t\r\n]|^[\s\p{C}]*[-=+@－＝＋＠]/u.test(value);
  return `"${isFormula ? "'" : ""}${value.replaceAll('"', '""')}"`;
}

/** @param {Blob} file */
function save(file) {
  const link = Object.assign(document.createElement("a"), {href: URL.createObjectURL(file), download: "result.csv"});
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/**
 * Saves the whole result, or throws and saves nothing. It continues from the first page's paging state, which only a read
 * has, so it never executes a write again.
 * @param {import("./api.js").Statement} statement @param {import("./api.js").Result} first
 * @param {(rows: number) => void} onProgress
 */
export async function downloadCsv(statement, first, onProgress) {
  const columns = first.columns ?? [];
  const warnings = new Set(first.warnings);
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
    page = await execute({...statement, tracing: false, page_size: 5000, paging_state: page.paging_state});
    if (JSON.stringify(page.columns) !== JSON.stringify(columns)) throw new QueryError("The columns changed. Run the query again.");
    for (const warning of page.warnings) warnings.add(warning);
  }
  save(file);
  return {count, warnings: [...warnings]};
}
