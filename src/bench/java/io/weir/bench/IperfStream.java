package io.weir.bench;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;

/** Measures one TCP stream of iperf3 from the client's namespace. */
final class IperfStream {

    /** The maximum number of attempts to run iperf3. After one test, its server briefly refuses the next test. */
    private static final int MAX_ATTEMPTS = 10;

    private static final ObjectMapper JSON = new ObjectMapper();

    private IperfStream() {}

    static double gigabitsPerSecond(Site site, String address, int port, int seconds) {
        String command =
                "iperf3 -c " + address + " -p " + port + " -t " + seconds + " -J --connect-timeout 3000 || true";
        String output = "";
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            output = site.shell(Site.CLIENT, command);
            JsonNode received = parse(output).path("end").path("sum_received").path("bits_per_second");
            if (received.asDouble() > 0) {
                return received.asDouble() / 1e9;
            }
            site.shell(Site.CLIENT, "sleep 0.2");
        }
        throw new IllegalStateException(
                "iperf3 to " + address + " measured nothing: " + parse(output).path("error"));
    }

    private static JsonNode parse(String output) {
        try {
            return JSON.readTree(output);
        } catch (JsonProcessingException malformed) {
            throw new IllegalStateException("unexpected iperf3 output: " + output, malformed);
        }
    }
}
