// SPDX-License-Identifier: Apache-2.0
package io.weir.host;

import io.weir.libbpf.BpfException;
import io.weir.libbpf.RawSocket;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the client of an ended connection send a packet. A reset needs the client's exact numbers, which no flow has. But a client
 * answers a segment outside its window with an ACK that has them (RFC 9293, section 3.10.7.4), and the data path resets that. A
 * firewall that tracks windows drops the segment. Then the client learns of the end with its next packet.
 */
public final class ClientPrompt implements Consumer<Flow> {
    private static final Logger LOG = LoggerFactory.getLogger(ClientPrompt.class);

    private boolean hasWarned;

    @Override
    public void accept(Flow flow) {
        IpAddress client = flow.client().address();
        try (RawSocket socket = new RawSocket(client.bytes(), 0)) {
            socket.send(new TcpSegment(
                            flow.vip().address(),
                            flow.vip().port(),
                            client,
                            flow.client().port())
                    .packet(TcpSegment.ACK, 0));
        } catch (BpfException refused) {
            if (!hasWarned) {
                hasWarned = true;
                LOG.warn(
                        "some clients learn of a reset only with their next packet; telling them needs CAP_NET_RAW and a route: {}",
                        refused.getMessage());
            }
        }
    }
}
