// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;

/**
 * keepalived's file, adapted for running with Weir.
 *
 * @param notifyFifo the value of Weir's {@code :vrrp-notify-fifo}, as EDN; empty if another program reads keepalived's
 *     FIFO
 * @param addresses the VIPs in the file
 * @param notes remarks for the operator, one line each
 */
public record VrrpFile(String text, Optional<String> notifyFifo, List<IpAddress> addresses, List<String> notes) {}
