/**
 * The admin API: HTTP and JSON on top of the Java API. This package holds its error responses, the shared Jetty setup,
 * and its interface to the node ({@link io.weir.admin.ManagedNode}) and its adapter for the configuration parser ({@link
 * io.weir.admin.ConfigCodec}). Each subpackage uses only those listed before it:
 * <ul>
 * <li>{@code views}: the node's state as JSON
 * <li>{@code routes}: the operations
 * <li>{@code openapi}: the document that describes the operations
 * <li>{@code server}: the listener, keys, limits and the dashboard
 * </ul>
 *
 * <p>{@code metrics} serves Prometheus metrics on a port of its own.
 */
package io.weir.admin;
