/** @typedef {{item: string, price: number, units: number}} Stock */
/** @typedef {{item: string, paid: number, placed: number}} Order */

/** @type {(selector: string, parent?: ParentNode) => HTMLElement} */
const $ = (selector, parent = document) => /** @type {HTMLElement} */ (parent.querySelector(selector));
/** @param {string} template */
const clone = (template) => $("li", document.importNode(/** @type {HTMLTemplateElement} */ ($(template)).content, true));
/** @param {number} cents */
const money = (cents) => (cents / 100).toLocaleString("en", { style: "currency", currency: "EUR" });
/** @param {number} seconds */
const sleep = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));
/** @type {Map<string, HTMLElement>} A refresh keeps each item's card, and with it the keyboard focus. */
const cards = new Map();
let refreshes = 0;

/**
 * All requests are idempotent, so one with an unknown outcome is retried until it succeeds or is refused.
 * @param {string} path
 * @param {Record<string, string>} fields
 */
async function request(path, fields) {
  for (;;) {
    const { status, text } = await fetch(path, { method: "POST", body: new URLSearchParams(fields) })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => ({ status: 503, text: "The server is unreachable." }));
    $("#outage").textContent = status < 500 ? "" : `${text} Retrying…`;
    if (status < 300) return text;
    if (status < 500) throw new Error(text);
    await sleep(1);
  }
}

/** @param {string} item */
function addCard(item) {
  const card = $("#stock").appendChild(clone("#item"));
  $("h3", card).textContent = item;
  $("use", card).setAttribute("href", `#picture-${item}`);
  $("button", card).ariaLabel = `Buy ${item}`;
  $("button", card).onclick = () => act(() => checkout({ order: crypto.randomUUID(), buyer: sessionStorage.buyer, item }));
  cards.set(item, card);
  return card;
}

/** @param {Stock} stock */
function showStock({ item, price, units }) {
  const card = cards.get(item) ?? addCard(item);
  $("strong", card).textContent = money(price);
  $("small", card).textContent = units > 0 ? `${units} in stock` : "Sold out";
  $("button", card).toggleAttribute("disabled", units <= 0);
  card.classList.toggle("sold-out", units <= 0);
}

/** @param {Order} order */
function orderLine({ item, paid, placed }) {
  const line = clone("#order");
  $("bdi", line).textContent = item;
  $("time", line).textContent = new Date(placed).toLocaleString([], { dateStyle: "medium", timeStyle: "short" });
  $("strong", line).textContent = money(paid);
  return line;
}

async function refresh() {
  const number = ++refreshes;
  /** @type {{stock: Stock[], accounts: {balance: number}[], orders: Order[]}} */
  const { stock, accounts, orders } = JSON.parse(await request("/view", { buyer: sessionStorage.buyer }));
  if (number !== refreshes) return;
  $("#buyer").textContent = sessionStorage.buyer;
  $("#balance").textContent = money(accounts[0]?.balance ?? 0);
  stock.sort((a, b) => a.item.localeCompare(b.item)).forEach(showStock);
  $("#orders").replaceChildren(...orders.sort((a, b) => b.placed - a.placed).map(orderLine));
}

/**
 * The form is stored until its outcome is known, so that a reloaded page resends the same order.
 * @param {{order: string, buyer: string, item: string}} form
 */
async function checkout(form) {
  sessionStorage.pending = JSON.stringify(form);
  await request("/checkout", form).finally(() => sessionStorage.removeItem("pending"));
  $("#notice").textContent = `Order placed: ${form.item}.`;
}

/** @param {string} buyer */
async function switchTo(buyer) {
  sessionStorage.buyer = await request("/account", { buyer });
}

/**
 * Runs one action at a time, and shows its outcome.
 * @param {() => Promise<void>} action
 */
async function act(action) {
  if (document.body.classList.contains("busy")) return;
  document.body.classList.add("busy");
  $("#notice").textContent = $("#notice").className = "";
  await action().catch((error) => {
    $("#notice").textContent = error.message;
    $("#notice").className = "refused";
  });
  await refresh().finally(() => document.body.classList.remove("busy"));
}

async function main() {
  const form = /** @type {HTMLFormElement} */ ($("#account"));
  form.onsubmit = (event) => {
    event.preventDefault();
    act(() => switchTo(form.buyer.value).then(() => form.reset()));
  };
  const { pending, buyer = "Guest" } = sessionStorage;
  await act(() => (pending ? checkout(JSON.parse(pending)) : switchTo(buyer)));
  for (;;) await sleep(2).then(refresh);
}

main();
