// A paged table. Only the current page is in the DOM, so a thousand rows cost no more than one page.

import { createElement, setAttribute, setText, show, updateList } from './dom.js';
import { draw, graph } from './series.js';
import { count } from './words.js';

/**
 * A table that shows its rows one page at a time.
 *
 * Each column has a title, a cell class, `create(cell)` to build a cell once, and `update(cell, row)` to refresh it.
 *
 * Rows can be grouped under heading rows, which have a `key` and a nesting `level`. Heading rows use `headingColumns`
 * instead of `columns`. If a group continues on the next page, its headings are repeated there.
 */
export class Table {
  /** ARIA roles are set explicitly, because rows become cards on narrow screens and would lose their table roles. */
  constructor(parent, { caption, columns, perPage, empty, className = '', keyOf, toneOf = () => null, headingColumns = [] }) {
    this.headingColumns = headingColumns;
    this.columns = columns;
    this.perPage = perPage;
    this.empty = empty;
    this.keyOf = keyOf;
    this.toneOf = toneOf;
    this.page = 0;
    this.rows = [];
    this.body = createElement('tbody', { role: 'rowgroup' });
    this.table = createElement(
      'table',
      { class: `rows cards ${className}`, role: 'table', 'aria-label': caption },
      createElement(
        'thead',
        { role: 'rowgroup' },
        createElement('tr', { role: 'row', 'aria-rowindex': '1' }, ...columns.map((column) => createElement('th', { role: 'columnheader', scope: 'col', class: column.className ?? '' }, column.title))),
      ),
      this.body,
    );
    this.previous = createElement('button', { type: 'button' }, 'Previous');
    this.next = createElement('button', { type: 'button' }, 'Next');
    this.rangeLabel = createElement('span', { role: 'status' });
    this.pager = createElement('nav', { class: 'pager', 'aria-label': `Pages: ${caption}` }, this.previous, this.next, this.rangeLabel);
    this.previous.addEventListener('click', () => this.changePage(-1));
    this.next.addEventListener('click', () => this.changePage(1));
    parent.append(this.table, this.pager);
  }

  changePage(delta) {
    this.page += delta;
    this.render();
  }

  first() {
    this.page = 0;
  }

  /** @param headingsOf a function that returns the heading rows above a given row, outermost first */
  show(rows, headingsOf = () => []) {
    this.rows = rows;
    this.headingsOf = headingsOf;
    this.render();
  }

  render() {
    const pages = Math.max(1, Math.ceil(this.rows.length / this.perPage));
    this.page = Math.min(Math.max(0, this.page), pages - 1);
    const from = this.page * this.perPage;
    const shown = this.rows.slice(from, from + this.perPage);
    const indexes = new Map([...this.withHeadings(this.rows)].map((row, index) => [row, index + 2]));
    setAttribute(this.table, 'aria-rowcount', String(indexes.size + 1));
    if (shown.length) {
      updateList(this.body, this.withHeadings(shown), this.keyOf, (row) => this.create(row), (element, row) => this.update(element, row, indexes.get(row)));
    } else {
      this.body.replaceChildren(createElement('tr', { class: 'empty', role: 'row' }, createElement('td', { role: 'cell', colspan: String(this.columns.length) }, this.empty)));
    }
    show(this.pager, pages > 1);
    this.setEnabled(this.previous, this.page > 0, this.next);
    this.setEnabled(this.next, this.page < pages - 1, this.previous);
    setText(this.rangeLabel, shown.length ? `${count(from + 1)} to ${count(from + shown.length)} of ${count(this.rows.length)}` : '');
  }

  /** Returns the rows in order, with each heading once, before its first row. */
  withHeadings(rows) {
    return new Set(rows.flatMap((row) => [...this.headingsOf(row), row]));
  }

  columnsOf(row) {
    return row.level ? this.headingColumns : this.columns;
  }

  /** Enables or disables a pager button. If the focused button is disabled, the focus moves to the `other` button. */
  setEnabled(button, enabled, other) {
    const isFocused = document.activeElement === button;
    button.disabled = !enabled;
    if (isFocused && !enabled) {
      other.disabled = false;
      other.focus({ preventScroll: true });
    }
  }

  create(row) {
    const cells = this.columnsOf(row).map((column) => {
      const cell = createElement('td', { role: 'cell', class: column.className ?? '', 'data-label': column.title, colspan: column.span ?? null });
      column.create(cell);
      return cell;
    });
    return createElement('tr', { role: 'row', 'data-level': row.level ?? null }, ...cells);
  }

  update(element, row, rowIndex) {
    setAttribute(element, 'aria-rowindex', String(rowIndex));
    setAttribute(element, 'data-tone', this.toneOf(row));
    for (const [index, column] of this.columnsOf(row).entries()) column.update(element.children[index], row);
  }
}

/** A column whose cells have one main line of text and optional smaller lines. */
export function textColumn(title, className, first, ...others) {
  return {
    title,
    className,
    create: (cell) => cell.append(createElement('span', {}), ...others.map(() => createElement('span', { class: 'sub' }))),
    update: (cell, row) => {
      for (const [index, text] of [first, ...others].entries()) setText(cell.children[index], text(row));
    },
  };
}

/** Creates a cell with a rate and its graph. */
export function createRateCell(cell) {
  cell.append(createElement('div', { class: 'pace' }, createElement('span', {}), graph()));
}

/** @param series the samples; null if there are none */
export function updateRateCell(cell, text, series) {
  const [number, line] = cell.firstChild.children;
  setText(number, text);
  draw(line, series);
}
