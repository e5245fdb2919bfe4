const $ = (id) => document.getElementById(id);
// The secret proves who has claimed a name. Each tab has its own.
const secret = (sessionStorage.secret ??= crypto.randomUUID());
// The list items by primary key. A repeated change finds its item here, and adds no second one.
const items = new Map();

function remove(key) {
  items.get(key)?.remove();
  items.delete(key);
}

// Watch promises no order across rows, so a new item goes to the position of its key.
function insert(key) {
  const item = $("message").content.firstChild.cloneNode(true);
  item.dataset.key = key;
  let previous = $("messages").lastChild;
  while (previous && previous.dataset.key > key) previous = previous.previousSibling;
  if (previous) previous.after(item);
  else $("messages").prepend(item);
  items.set(key, item);
  return item;
}

function apply({ kind, sent, author, body, seconds_left }) {
  if (kind === "clear") return items.forEach((_, key) => remove(key));
  const key = `${String(sent).padStart(19, "0")} ${author}`;
  if (kind === "remove") return remove(key);
  const item = items.get(key) ?? insert(key);
  item.querySelector("bdi").textContent = author;
  item.querySelector("time").textContent = new Date(sent / 1000).toLocaleTimeString([], { timeStyle: "short" });
  item.querySelector("p").textContent = body;
  item.classList.toggle("mine", author === sessionStorage.name);
  item.dataset.expiry = Date.now() + (seconds_left ?? Infinity) * 1000;
}

function removeExpired() {
  for (const [key, item] of items) if (Number(item.dataset.expiry) <= Date.now()) remove(key);
}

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

// All requests are idempotent, so one with an unknown outcome is retried until it succeeds or is refused.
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

function setName(name) {
  $("me").textContent = sessionStorage.name = name;
  $("join").hidden = Boolean(name);
  $("post").hidden = !name;
  $(name ? "body" : "name").focus();
}

function onSubmit(form, action) {
  const [input, button] = form.elements;
  form.onsubmit = async (event) => {
    event.preventDefault();
    input.readOnly = button.disabled = true;
    try {
      await action(input.value);
      input.value = $("error").textContent = "";
    } catch (error) {
      $("error").textContent = error.message;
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
