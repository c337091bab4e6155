// The confirmation dialog. Every change is confirmed first, with a description of its effect.

import { byId, setText, show } from './dom.js';
import { call, UnreachableError } from './api.js';
import { isLast } from './model.js';
import { count, plural } from './words.js';

let pending = null;

/** @param done called after a successful change */
export function start(done) {
  byId('confirm-no').addEventListener('click', () => byId('confirm').close());
  // A request that has been sent cannot be cancelled. Keep the dialog open, so that it can show a failure.
  byId('confirm').addEventListener('close', () => {
    if (byId('confirm-no').disabled) byId('confirm').showModal();
    // The browser returns the focus to the button that opened the dialog, unless a refresh has removed that button.
    else if (!pending.opener.isConnected) byId('targets').focus({ preventScroll: true });
  });
  byId('confirm-form').addEventListener('submit', (event) => {
    event.preventDefault();
    submitChange(done);
  });
}

export function openDialog(row, action, rows) {
  pending = { row, action, opener: document.activeElement };
  const isWeightChange = action === 'weigh';
  show(byId('confirm-weigh'), isWeightChange);
  byId('confirm-weight').disabled = !isWeightChange;
  byId('confirm-everywhere').checked = false;
  setText(byId('confirm-error'), '');
  if (isWeightChange) fillWeightDialog(row, rows);
  else fillDrainDialog(row, action, rows);
  byId('confirm').showModal();
  byId(isWeightChange ? 'confirm-weight' : 'confirm-no').focus();
}

function fillWeightDialog(row, rows) {
  const others = new Map(rows.filter((other) => other.group === row.group && other.destination !== row.destination).map((other) => [other.destination, other.configured]));
  const sum = [...others.values()].reduce((all, weight) => all + weight, 0);
  setText(byId('confirm-title'), `Weight of ${row.destination} in ${row.where}`);
  setText(byId('confirm-text'), `The other weights add up to ${count(sum)}. Open connections are not moved. Without revisions, the change applies only to this node, until the next reload.`);
  byId('confirm-weight').value = row.configured;
  show(byId('confirm-caution'), false);
  show(byId('confirm-wide'), false);
  setText(byId('confirm-yes'), 'Set weight');
}

async function setWeight(row, weight) {
  const query = new URLSearchParams({ weight });
  if (row.hostname) query.set('sni-hostname', row.hostname);
  else if (row.source) query.set('source', row.source);
  await call('PUT', `proxies/${encodeURIComponent(row.proxy)}/weights/${encodeURIComponent(row.destination)}?${query}`);
}

function fillDrainDialog(row, action, rows) {
  const isDrain = action === 'drain';
  const otherProxies = new Set(rows.filter((other) => other.target === row.target && other.proxy !== row.proxy).map((other) => other.proxy));
  setText(byId('confirm-title'), `${isDrain ? 'Drain' : 'Undrain'} ${row.target} in ${row.proxy}?`);
  setText(
    byId('confirm-text'),
    isDrain
      ? `It gets no new connections. ${row.counters.open ? `Its ${plural(row.counters.open, 'connection continues', 'connections continue')}.` : 'It has no connections now.'}`
      : 'It gets its share of new connections again.',
  );
  const caution = byId('confirm-caution');
  show(caution, isDrain && isLast(row, rows));
  setText(caution, `No other target of ${row.route ? `${row.proxy} for ${row.route}` : row.proxy} takes new connections: they will be dropped.`);
  show(byId('confirm-wide'), otherProxies.size > 0);
  setText(byId('confirm-wide').lastElementChild, `also in ${[...otherProxies].join(', ')}`);
  setText(byId('confirm-yes'), isDrain ? 'Drain' : 'Undrain');
}

function setBusy(isBusy) {
  byId('confirm-yes').disabled = isBusy;
  byId('confirm-no').disabled = isBusy;
}

async function submitChange(done) {
  const { row, action } = pending;
  const everywhere = byId('confirm-everywhere').checked;
  setBusy(true);
  try {
    if (action === 'weigh') {
      await setWeight(row, byId('confirm-weight').valueAsNumber);
    } else if (action === 'drain') {
      await call('POST', 'drains', everywhere ? { target: row.target } : { target: row.target, proxy: row.proxy });
    } else {
      const proxyQuery = everywhere ? '' : `?proxy=${encodeURIComponent(row.proxy)}`;
      await call('DELETE', `drains/${encodeURIComponent(row.target)}${proxyQuery}`);
    }
    byId('confirm').close();
    done();
  } catch (error) {
    setText(byId('confirm-error'), error instanceof UnreachableError ? `The node ${error.message}. Check whether the change was applied.` : `The change failed: ${error.message}`);
  } finally {
    setBusy(false);
  }
}
