/**
 * Serves the routes, their OpenAPI document and the dashboard. Owns the listener, TLS, keys and the limits for callers.
 */
package io.weir.admin.server;
