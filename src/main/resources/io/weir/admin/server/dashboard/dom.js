// DOM helpers. Text is always set as text, so that data from the node is never interpreted as HTML.

export const byId = (id) => document.getElementById(id);

/** Creates an element. Attributes that are null or false are omitted. Children are elements or text. */
export function createElement(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== null && value !== false) element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...children);
  return element;
}

/** Sets an element's text only if it has changed, so that unchanged rows cost nothing. */
export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export function setAttribute(element, name, value) {
  if (value === null) {
    if (element.hasAttribute(name)) element.removeAttribute(name);
  } else if (element.getAttribute(name) !== value) {
    element.setAttribute(name, value);
  }
}

export function show(element, shown) {
  if (element.hidden === shown) element.hidden = !shown;
}

/**
 * Updates the children to match the items, in order. An item keeps its element, and the focus, as long as its key is
 * the same. If the focused element is removed, the focus moves to the targets panel.
 */
export function updateList(parent, items, keyOf, create, update) {
  const existing = new Map();
  for (const child of parent.children) existing.set(child.listKey, child);
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  let next = parent.firstElementChild;
  for (const item of items) {
    const key = keyOf(item);
    let element = existing.get(key);
    if (element) {
      existing.delete(key);
    } else {
      element = create(item);
      element.listKey = key;
    }
    if (element === next) {
      next = next.nextElementSibling;
    } else {
      parent.insertBefore(element, next);
    }
    update(element, item);
  }
  for (const stale of existing.values()) stale.remove();
  if (focused && document.activeElement !== focused) {
    (focused.isConnected ? focused : byId('targets')).focus({ preventScroll: true });
  }
}
