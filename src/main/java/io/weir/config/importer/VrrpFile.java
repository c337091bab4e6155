// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.IpAddress;
import java.util.List;
import java.util.Optional;

/**
 * keepalived's file as it must be beside Weir.
 *
 * @param notifyFifo the FIFO for Weir's {@code :vrrp-notify-fifo}, as EDN; empty if another program reads keepalived's reports
 * @param addresses the addresses that keepalived moves
 * @param notes what the operator should know about this file, a line each
 */
public record VrrpFile(String text, Optional<String> notifyFifo, List<IpAddress> addresses, List<String> notes) {}
