/**
 * Serves the admin API, its OpenAPI document and the dashboard. Handles the listener, TLS, API keys and rate limits.
 */
package io.weir.admin.server;
