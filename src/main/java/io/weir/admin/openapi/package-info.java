/** Generates the OpenAPI document from the route declarations and their response records. */
package io.weir.admin.openapi;
