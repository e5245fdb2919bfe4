// The login form.
import {setCredentials} from "./api.js";
import {byId, h} from "./dom.js";
import {banner} from "./widgets.js";

/** After a refusal, the next keys are a password. They must not go to the field that shows its text. */
export function focusLogin() {
  const [role, password] = /** @type {HTMLInputElement[]} */ ([byId("role"), byId("password")]);
  const field = role.value ? password : role;
  field.focus();
  field.select();
}

/** @param {string} error @param {string} role Fills the field. @param {() => unknown} connect Called when the credentials are set. */
export function loginForm(error, role, connect) {
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  function onsubmit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    setCredentials(String(form.get("username")), String(form.get("password")));
    connect();
  }

  return h("form.card.login", {onsubmit},
    h("h1", {}, "Log in"),
    error && banner("critical", error),
    h("label", {}, "Role",
      h("input", {id: "role", name: "username", value: role, autocomplete: "username", autocapitalize: "off", required: true})),
    h("label", {}, "Password", h("input", {id: "password", name: "password", type: "password", autocomplete: "current-password"})),
    h("button.primary", {}, "Log in"),
    h("small", {}, "Use a role of the database. The console forgets the password when you reload or close this page."));
}
