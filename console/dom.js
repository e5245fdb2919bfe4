// Builds elements, and updates the document in place. Strings only ever become text nodes or attribute values.

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {(Child | Child[])[]} Children */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} Attributes */

const HANDLERS = ["onclick", "oninput", "onchange", "onkeydown", "onsubmit"];

/** @param {Element} element @param {Attributes} attributes @param {Children} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (HANDLERS.includes(name)) Reflect.set(element, name, value);
    else if (value !== false && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const child of children.flat()) if (child) element.append(child);
  return element;
}

/** @param {string} tag A name with optional classes: "p.note". @param {Attributes} attributes @param {Children} children */
export function h(tag, attributes = {}, ...children) {
  const [name, ...classes] = tag.split(".");
  return fill(document.createElement(name), {class: classes.join(" ") || undefined, ...attributes}, children);
}

/** @param {string} tag @param {Attributes} attributes @param {Children} children */
export function svg(tag, attributes, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

/** @param {string} id */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** Identifies each child by its `data-key`, id or first class, and by its position among equals. @param {Node} parent */
function keyedChildren(parent) {
  const counts = new Map();
  return new Map([...parent.childNodes].map(node => {
    const key = node instanceof Element ? `${node.nodeName} ${node.getAttribute("data-key") ?? (node.id || node.classList[0])}` : "";
    counts.set(key, (counts.get(key) ?? 0) + 1);
    return [`${counts.get(key)} ${key}`, node];
  }));
}

/** @param {Node} node @param {Node} wanted */
function patchNode(node, wanted) {
  if (!(node instanceof Element && wanted instanceof Element)) {
    if (node.nodeValue !== wanted.nodeValue) node.nodeValue = wanted.nodeValue;
    return;
  }
  if (node.hasAttribute("data-opaque")) return;
  if (node instanceof HTMLDetailsElement) wanted.toggleAttribute("open", node.open);
  for (const name of node.getAttributeNames()) if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  for (const {name, value} of wanted.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  for (const name of HANDLERS) Reflect.set(node, name, Reflect.get(wanted, name));
  patchChildren(node, wanted);
}

/** @param {Node} parent @param {Node} wantedParent */
function patchChildren(parent, wantedParent) {
  const present = keyedChildren(parent);
  const wanted = keyedChildren(wantedParent);
  for (const [key, node] of present) if (!wanted.has(key)) node.remove();
  let next = parent.firstChild;
  for (const [key, fresh] of wanted) {
    const node = present.get(key) ?? fresh;
    if (node !== fresh) patchNode(node, fresh);
    // A node that moves loses focus and selection, so its siblings move around it.
    if (node === next || (node !== fresh && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {Node} node */
function isInUse(node) {
  const selection = getSelection();
  return node.contains(selection?.type === "Range" ? selection.anchorNode : document.activeElement);
}

/**
 * Makes the children of `parent` equal to `children`, and keeps focus, selection and scroll positions.
 * An element with `data-opaque` is never changed after its insertion.
 * @param {Element} parent @param {Children} children
 */
export function patch(parent, ...children) {
  patchChildren(parent, h("div", {}, ...children));
}

/** Requests that the visible page be rendered from its present state. */
export function redraw() {
  dispatchEvent(new Event("redraw"));
}
