// A table with a filter, sortable columns and pages. Only the visible page is in the document.
import {h, redraw} from "./dom.js";
import {collator, MISSING, number} from "./format.js";
import {named} from "./names.js";
import {button, empty} from "./widgets.js";

/** @import {Row} from "./api.js" */
/**
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => any} value What the column is sorted and filtered by.
 * @property {(row: Row) => any} [order] What it is sorted by instead.
 * @property {(row: Row) => import("./dom.js").Child} [render]
 * @property {"figure" | "code"} [kind]
 */

const PAGE_ROWS = 50;

/** @param {string} title @param {string} field @param {(value: any) => string} format @returns {Column} */
export function figure(title, field, format = number) {
  return {title, value: row => row[field], render: row => format(row[field]), kind: "figure"};
}

/** @param {string} title @param {string} field @param {"code"} [kind] @returns {Column} */
export function text(title, field, kind) {
  return {title, value: row => row[field], kind};
}

/** A column with a node's internode address. @param {string} title @returns {Column} */
export function nodeColumn(title) {
  return {title, value: row => named(row.node)};
}

/** @param {string} label @param {Element[]} headers @param {Element[]} rows */
export function table(label, headers, rows) {
  return h("div.scroll", {tabindex: 0, role: "group", "aria-label": label},
    h("table", {}, h("thead", {}, h("tr", {}, headers)), h("tbody", {}, rows)));
}

/** @param {any} a @param {any} b */
function compare(a, b) {
  return typeof (a ?? b) === "number" ? (a ?? -1) - (b ?? -1) : collator.compare(a ?? "", b ?? "");
}

/** Normalized statements have other spaces than their authors typed, so a filter ignores spaces. @param {unknown} value */
function searchable(value) {
  return String(value ?? "").toLowerCase().replace(/\s/g, "");
}

export class Grid {
  #filter = "";
  #page = 0;

  /**
   * @param {{noun: string, columns: Column[], key: (row: Row) => string, whenEmpty: string, sortBy?: string, pageRows?: number}} options
   */
  constructor(options) {
    this.options = options;
    this.sorted = options.columns.find(column => column.title === options.sortBy) ?? options.columns[0];
    this.descending = this.sorted.kind === "figure";
  }

  /** @param {Row[]} all */
  render(all) {
    const {noun, columns, key, whenEmpty, pageRows = PAGE_ROWS} = this.options;
    if (all.length === 0) return empty(whenEmpty);
    const rows = this.#matching(all);
    const pages = Math.max(1, Math.ceil(rows.length / pageRows));
    this.#page = Math.min(this.#page, pages - 1);
    const first = this.#page * pageRows;
    const shown = rows.slice(first, first + pageRows);
    return h("div.stack", {},
      h("div.toolbar", {},
        h("input", {type: "search", placeholder: `Filter ${noun}`, "aria-label": `Filter ${noun}`, value: this.#filter, oninput: event => {
          this.#filter = event.target.value;
          this.#turnTo(0);
        }}),
        h("small.end", {}, rows.length > 0 && `${number(first + 1)}–${number(first + shown.length)} of ${number(rows.length)}`),
        pages > 1 && [button("Previous", () => this.#turnTo(this.#page - 1), this.#page > 0),
          button("Next", () => this.#turnTo(this.#page + 1), this.#page < pages - 1)]),
      rows.length === 0 ? empty(`No ${noun} match the filter.`) : table(noun, columns.map(column => this.#header(column)),
        shown.map(row => h("tr", {"data-key": key(row)},
          columns.map(({kind, value, render}) => h("td", {class: kind}, (render ?? value)(row) ?? MISSING))))));
  }

  /** @param {Row[]} rows */
  #matching(rows) {
    const wanted = searchable(this.#filter);
    const order = this.sorted.order ?? this.sorted.value;
    const searched = this.options.columns.filter(column => column.kind !== "figure");
    return rows.filter(row => searched.some(column => searchable(column.value(row)).includes(wanted)))
      .sort((a, b) => compare(order(a), order(b)) * (this.descending ? -1 : 1));
  }

  /** @param {Column} column */
  #header(column) {
    const order = this.descending ? "descending" : "ascending";
    return h("th", {class: column.kind, "aria-sort": column === this.sorted && order}, button(column.title, () => {
      this.descending = column === this.sorted ? !this.descending : column.kind === "figure";
      this.sorted = column;
      this.#turnTo(0);
    }));
  }

  /** @param {number} page */
  #turnTo(page) {
    this.#page = page;
    redraw();
  }
}
