package io.weir.failover;

import java.util.stream.Stream;

/** Estimates packet loss by counting TCP retransmissions. */
public final class Retransmissions {

    private Retransmissions() {}

    /**
     * Returns the number of TCP segments that the client and the backend had to retransmit. A retransmission is not
     * counted if the receiver has reported it as a duplicate (D-SACK, RFC 2883).
     */
    public static long countNonSpurious(Rack rack) {
        return Stream.of(Rack.CLIENT, Rack.BACKEND)
                .map(role -> rack.in(role, "nstat -asz TcpRetransSegs TcpExtTCPDSACKRecv"))
                .flatMap(String::lines)
                .map(line -> line.trim().split(" +"))
                .mapToLong(fields -> switch (fields[0]) {
                    case "TcpRetransSegs" -> Long.parseLong(fields[1]);
                    case "TcpExtTCPDSACKRecv" -> -Long.parseLong(fields[1]);
                    default -> 0;
                })
                .sum();
    }
}
