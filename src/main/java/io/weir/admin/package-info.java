/**
 * The admin API, which exposes the Java API as HTTP and JSON. Each subpackage uses only those listed before it:
 *
 * <ul>
 *   <li>{@code views}: the node's state as JSON
 *   <li>{@code routes}: the operations
 *   <li>{@code openapi}: the document that describes the operations
 *   <li>{@code server}: the listener, keys, limits and the dashboard
 * </ul>
 *
 * <p>{@code metrics} serves Prometheus metrics on a port of its own.
 */
package io.weir.admin;
