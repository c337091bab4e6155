// Client for the admin API. The key stays in this tab's sessionStorage, and is never put into a cookie or a URL.

const KEY = 'weir-key';
const READ_TIMEOUT_MS = 5000;
// A change gets a longer timeout, because the node may wait for its disk and its peers. The node completes the change
// even after a timeout.
const CHANGE_TIMEOUT_MS = 30000;
const ROOT = '/api/v1/';

export const hasKey = () => sessionStorage.getItem(KEY) !== null;
export const rememberKey = (key) => sessionStorage.setItem(KEY, key);
export const forgetKey = () => sessionStorage.removeItem(KEY);

/** The node responded with an error. */
export class ApiError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** The node did not answer. */
export class UnreachableError extends Error {}

function headers(extra) {
  return hasKey() ? { ...extra, 'X-API-Key': sessionStorage.getItem(KEY) } : extra;
}

async function send(path, options) {
  try {
    return await fetch(ROOT + path, { cache: 'no-store', credentials: 'omit', redirect: 'error', ...options });
  } catch (cause) {
    throw new UnreachableError(cause.name === 'TimeoutError' ? 'did not respond in time' : 'cannot be reached');
  }
}

async function toApiError(response) {
  let message = `HTTP ${response.status}`;
  try {
    const view = await response.json();
    message = [view.error, ...(view.details ?? []).map((detail) => `${detail.path}: ${detail.message}`)].join('; ');
  } catch {
    // the body is not JSON, so report only the status
  }
  return new ApiError(response.status, message);
}

/** Sends a request and returns the parsed JSON response. */
export async function call(method, path, body) {
  const response = await send(path, {
    method,
    headers: headers(body === undefined ? {} : { 'Content-Type': 'application/json' }),
    body: body === undefined ? undefined : JSON.stringify(body),
    signal: AbortSignal.timeout(method === 'GET' ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS),
  });
  if (!response.ok) throw await toApiError(response);
  try {
    return await response.json();
  } catch {
    throw new UnreachableError('sent an incomplete response');
  }
}

export const get = (path) => call('GET', path);

/** Opens a stream of server-sent events. EventSource is not used because it cannot send the key. */
export async function stream(path, signal) {
  const response = await send(path, { headers: headers({ Accept: 'text/event-stream' }), signal });
  if (!response.ok) throw await toApiError(response);
  return response.body.pipeThrough(new TextDecoderStream()).getReader();
}
