package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.cli.client.NodeClient;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;

/**
 * The status of a node, from its admin API.
 *
 * @param general answer of {@code GET status}
 * @param targets one row for each target of each proxy and route, with health, weight and traffic
 * @param circuits of all targets
 * @param drains of all targets
 * @param failures counts of failed connections; nodes of earlier versions have none
 */
public record NodeStatus(
        String url,
        JsonNode general,
        JsonNode targets,
        JsonNode circuits,
        JsonNode drains,
        JsonNode failures,
        JsonNode cluster) {

    public static NodeStatus of(NodeClient node) {
        NodeClient.Pending general = node.ask("status");
        NodeClient.Pending health = node.ask("health");
        NodeClient.Pending traffic = node.ask("traffic");
        NodeClient.Pending circuits = node.ask("circuits");
        NodeClient.Pending cluster = node.ask("cluster/status");
        return new NodeStatus(
                node.address().url().toString(),
                general.answer(),
                TargetRows.of(health.answer(), traffic.answer()),
                circuits.answer(),
                node.get("drains"),
                traffic.answer().path("failures"),
                cluster.answer());
    }

    /** The status as JSON, with the names of {@link io.weir.cli.StatusView} and the additional data of a node. */
    public ObjectNode json() {
        ObjectNode node = ((ObjectNode) general).deepCopy();
        ObjectNode json = JsonNodeFactory.instance.objectNode();
        json.put("source", "node").put("url", url);
        json.set("interfaces", node.remove("interfaces"));
        json.set("targets", targets);
        json.set("circuits", circuits);
        json.set("drains", drains);
        json.set("failures", failures.isArray() ? failures : json.arrayNode());
        json.set("verdicts", node.remove("verdicts"));
        json.set("hellos", node.has("hellos") ? node.remove("hellos") : json.arrayNode()); // earlier versions have none
        json.set("obstacles", node.remove("obstacles"));
        json.set("outages", node.has("outages") ? node.remove("outages") : json.arrayNode());
        json.set("node", node);
        return json;
    }

    public void print(PrintWriter out) {
        out.println("weir " + general.path("version").asText() + " at " + url + ", up "
                + DurationFormat.text(
                        Duration.ofMillis(general.path("uptime-ms").asLong())));
        out.println("the configuration is "
                + (general.path("synchronised").asBoolean() ? "applied" : "not fully applied yet"));
        if (general.path("last-error").isTextual()) {
            out.println("last error: " + general.path("last-error").asText());
        }
        printOutages(out);
        // A peer that was stopped is no outage, but an operator must know of it.
        if (cluster.path("cluster-size").asInt() == 1
                && cluster.path("status").asText().equals("running")) {
            out.println(
                    "warning: no peer is alive, so a failure of this host would end its connections; see 'weir cluster'");
        }
        out.println();
        printInterfaces(out);
        printVips(out);
        printBgp(out);
        printSources(out);
        printTargets(out);
        FailureRows.printCounts(failures, out);
        printCircuits(out);
        printDrains(out);
        printHellos(out);
        printVerdicts(out);
    }

    private void printOutages(PrintWriter out) {
        JsonNode outages = general.path("outages");
        outages.forEach(outage -> out.println("outage for " + since(outage.path("since-ms")) + " ("
                + outage.path("kind").asText() + "): " + outage.path("message").asText()));
        List<String> said = outages.findValuesAsText("message");
        general.path("obstacles")
                .valueStream()
                .map(JsonNode::asText)
                .filter(obstacle -> !said.contains(obstacle))
                .forEach(obstacle -> out.println("warning: " + obstacle));
    }

    private void printInterfaces(PrintWriter out) {
        Table table = new Table("INTERFACE", "ATTACHED", "WHY");
        general.path("interfaces")
                .forEach(at -> table.row(
                        at.path("name").asText(),
                        at.path("mode").isTextual() ? at.path("mode").asText() : "no",
                        at.path("why").asText()));
        table.printWrapped(out);
    }

    private void printVips(PrintWriter out) {
        JsonNode vips = general.path("vips");
        if (!vips.isEmpty()) {
            out.println();
            Table table = new Table("VRRP INSTANCE", "ROLE", "SINCE");
            vips.forEach(vip ->
                    table.row(vip.path("instance").asText(), vip.path("role").asText(), since(vip.path("since-ms"))));
            table.print(out);
        }
    }

    private void printBgp(PrintWriter out) {
        if (!general.path("announcements").isEmpty()) {
            out.println();
            Table table = new Table("VIP", "ANNOUNCED", "WHY");
            general.path("announcements")
                    .forEach(vip -> table.row(
                            vip.path("vip").asText(),
                            vip.path("announced").asBoolean() ? "yes" : "no",
                            vip.path("why").asText()));
            table.printWrapped(out);
        }
        if (!general.path("bgp-sessions").isEmpty()) {
            out.println();
            Table table = new Table("BGP SESSION", "NEIGHBOUR", "STATE", "VIPS");
            general.path("bgp-sessions")
                    .forEach(session -> table.row(
                            session.path("name").asText(),
                            session.path("neighbor").asText(),
                            session.path("state").asText(),
                            session.path("exported").size()));
            table.print(out);
        }
    }

    private void printSources(PrintWriter out) {
        JsonNode sources = general.path("sources");
        if (!sources.isEmpty()) {
            out.println();
            Table table = new Table("SOURCE ADDRESS", "PROXY", "TARGETS", "WHY");
            sources.forEach(source -> table.row(
                    source.path("address").asText("-"),
                    source.path("proxy-name").asText(),
                    source.path("targets").asInt(),
                    source.path("why").asText()));
            table.printWrapped(out);
        }
    }

    private void printTargets(PrintWriter out) {
        out.println();
        TargetRows.print(
                targets,
                out,
                List.of("WEIGHT", "NOW", "ACTIVE", "HEALTH", "WHY"),
                target -> List.of(
                        target.path("original-weight").asInt(),
                        target.path("effective-weight").asInt(),
                        target.path("volume").path("active").asText("-"),
                        health(target),
                        target.path("reason").asText()));
    }

    private static String health(JsonNode target) {
        JsonNode forced = target.path("forced");
        return forced.isBoolean()
                ? forced.asBoolean() ? "forced up" : "forced down"
                : target.path("status").asText();
    }

    private void printCircuits(PrintWriter out) {
        Table table = new Table("CIRCUIT OF", "PROXY", "STATE", "SINCE", "WHY");
        boolean any = false;
        for (JsonNode circuit : circuits) {
            if (!circuit.path("state").asText().equals("closed")) {
                any = true;
                table.row(
                        circuit.path("target-id").asText(),
                        circuit.path("proxy-name").asText(),
                        circuit.path("state").asText(),
                        since(circuit.path("since-ms")),
                        circuit.path("why").asText());
            }
        }
        if (any) {
            out.println();
            table.printWrapped(out);
        }
    }

    /** Prints the drains. Cancelled ones are left out, because their targets serve again. */
    private void printDrains(PrintWriter out) {
        ArrayNode shown = JsonNodeFactory.instance.arrayNode();
        drains.valueStream()
                .filter(drain -> !drain.path("status").asText().equals("cancelled"))
                .forEach(shown::add);
        if (!shown.isEmpty()) {
            out.println();
            DrainRows.print(shown, out);
        }
    }

    private void printHellos(PrintWriter out) {
        JsonNode hellos = general.path("hellos");
        if (!hellos.isEmpty()) {
            out.println();
            Table table = new Table("TLS HELLOS OF", "OUTCOME", "CONNECTIONS");
            hellos.forEach(hello -> table.row(
                    hello.path("proxy-name").asText(),
                    hello.path("outcome").asText(),
                    hello.path("connections").asLong()));
            table.print(out);
        }
    }

    private void printVerdicts(PrintWriter out) {
        JsonNode verdicts = general.path("verdicts");
        if (!verdicts.isEmpty()) {
            out.println();
            Table table = new Table("NOT PLAINLY FORWARDED", "VERDICT", "PACKETS");
            verdicts.forEach(verdict -> table.row(
                    verdict.path("reason").asText(),
                    verdict.path("verdict").asText(),
                    verdict.path("packets").asLong()));
            table.print(out);
        }
    }

    public static String since(JsonNode millis) {
        return millis.isNumber() ? DurationFormat.text(Duration.ofMillis(millis.asLong())) : "-";
    }
}
