/**
 * The interactive part of {@code weir setup}: asks the questions, reads this host's network, and writes the files that
 * {@code io.weir.config.setup} generates.
 */
package io.weir.cli.setup;
