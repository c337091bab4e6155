/**
 * The records that the admin API sends, and how they are written as JSON. Knows no route.
 */
package io.weir.admin.views;
