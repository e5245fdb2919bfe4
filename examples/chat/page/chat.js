/** @typedef {{kind: string, sent: number, author: string, body: string, seconds_left?: number | null}} Change */

/** @param {string} id */
const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
/** @type {(item: ParentNode, tag: string) => HTMLElement} */
const part = (item, tag) => /** @type {HTMLElement} */ (item.querySelector(tag));
// The secret proves who has claimed a name. Each tab has its own.
const secret = (sessionStorage.secret ??= crypto.randomUUID());
/** @type {Map<string, HTMLElement>} The list items by primary key. A repeated change finds its item here, and adds no second one. */
const items = new Map();

/** @param {string} key */
function remove(key) {
  items.get(key)?.remove();
  items.delete(key);
}

/**
 * Watch promises no order across rows, so a new item goes to the position of its key.
 * @param {string} key
 */
function insert(key) {
  const template = /** @type {HTMLTemplateElement} */ ($("message"));
  const item = part(document.importNode(template.content, true), "li");
  item.dataset.key = key;
  let previous = $("messages").lastChild;
  while (previous instanceof HTMLElement && (previous.dataset.key ?? "") > key) previous = previous.previousSibling;
  if (previous) previous.after(item);
  else $("messages").prepend(item);
  items.set(key, item);
  return item;
}

/** @param {Change} change */
function apply({ kind, sent, author, body, seconds_left }) {
  if (kind === "clear") return items.forEach((_, key) => remove(key));
  const key = `${String(sent).padStart(19, "0")} ${author}`;
  if (kind === "remove") return remove(key);
  const item = items.get(key) ?? insert(key);
  part(item, "bdi").textContent = author;
  part(item, "time").textContent = new Date(sent / 1000).toLocaleTimeString([], { timeStyle: "short" });
  part(item, "p").textContent = body;
  item.classList.toggle("mine", author === sessionStorage.name);
  item.dataset.expiry = String(Date.now() + (seconds_left ?? Infinity) * 1000);
}

function removeExpired() {
  for (const [key, item] of items) if (Number(item.dataset.expiry) <= Date.now()) remove(key);
}

/** @type {(text: string, live: boolean) => void} */
function showStatus(text, live) {
  $("status").textContent = text;
  document.body.classList.toggle("live", live);
}

function watch() {
  const source = new EventSource("/events");
  source.onmessage = (event) => {
    const { changes, caught_up } = JSON.parse(event.data);
    changes.forEach(apply);
    if (caught_up) showStatus("Live", true);
  };
  source.onerror = () => {
    showStatus("Reconnecting…", false);
    // The browser resumes from its cursor by itself, except after an HTTP error.
    if (source.readyState === EventSource.CLOSED) setTimeout(watch, 2000);
  };
}

/**
 * All requests are idempotent, so one with an unknown outcome is retried until it succeeds or is refused.
 * @param {string} path
 * @param {Record<string, string>} fields
 */
async function request(path, fields = {}) {
  for (;;) {
    const { status, text } = await fetch(path, { method: "POST", body: new URLSearchParams(fields) })
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => ({ status: 503, text: "The server is unreachable." }));
    if (status < 300) return text;
    if (status === 403) setName("");
    if (status !== 503) throw new Error(text);
    $("error").textContent = `${text} Retrying…`;
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
}

/** @param {string} name */
function setName(name) {
  $("me").textContent = sessionStorage.name = name;
  $("join").hidden = Boolean(name);
  $("post").hidden = !name;
  $(name ? "body" : "name").focus();
}

/** @type {(form: HTMLElement, action: (value: string) => Promise<void>) => void} */
function onSubmit(form, action) {
  const input = /** @type {HTMLInputElement} */ (part(form, "input"));
  const button = /** @type {HTMLButtonElement} */ (part(form, "button"));
  form.onsubmit = async (event) => {
    event.preventDefault();
    input.readOnly = button.disabled = true;
    try {
      await action(input.value);
      input.value = $("error").textContent = "";
    } catch (error) {
      $("error").textContent = /** @type {Error} */ (error).message;
    }
    input.readOnly = button.disabled = false;
  };
}

onSubmit($("join"), async (name) => setName(await request("/join", { name, secret })));
onSubmit($("post"), async (body) => {
  await request("/messages", { name: sessionStorage.name, secret, sent: await request("/clock"), body });
  $("messages").scrollIntoView({ block: "end" });
});
setName(sessionStorage.name ?? "");
setInterval(removeExpired, 1000);
watch();
