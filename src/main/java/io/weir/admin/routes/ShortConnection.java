// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import io.weir.stats.Connections.Entry;
import io.weir.stats.Connections.Page;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * An abbreviated connection, which makes large listings faster to write and parse. It refers to an earlier connection
 * in the same page instead of repeating fields such as the VIP and the target.
 *
 * @param baseIndex the index of that earlier connection in the page
 */
@JsonSerialize(using = ShortConnection.Serializer.class)
public record ShortConnection(int baseIndex, Flow flow, Optional<TranslatedSource> source) {

    /** Describes the JSON array format of a {@link ShortConnection}. This text appears in the OpenAPI document. */
    public static final String FORMAT = "The index of an earlier connection of this page, followed by client, age-sec,"
            + " idle-sec, source, packets-forward, bytes-forward, packets-reverse and bytes-reverse. Nulls at the end"
            + " are omitted. All other fields are those of the earlier connection.";

    /** A map key for the fields that many connections share, such as VIP and target. */
    private record SharedFields(Entry entry) {
        @Override
        public boolean equals(Object other) {
            if (!(other instanceof SharedFields that)) {
                return false;
            }
            Flow flow = entry.flow();
            Flow otherFlow = that.entry.flow();
            return flow.protocol() == otherFlow.protocol()
                    && flow.state() == otherFlow.state()
                    && flow.vip().equals(otherFlow.vip())
                    && flow.target().equals(otherFlow.target())
                    && flow.splice().isPresent() == otherFlow.splice().isPresent()
                    && flow.sniRoute().equals(otherFlow.sniRoute())
                    && entry.proxy().equals(that.entry.proxy())
                    && entry.target().equals(that.entry.target());
        }

        @Override
        public int hashCode() {
            return 31 * entry.flow().vip().hashCode() + entry.flow().target().hashCode();
        }
    }

    static List<Record> compact(Page page) {
        Map<SharedFields, Integer> firstIndex = new HashMap<>();
        List<Record> rows = new ArrayList<>(page.connections().size());
        for (Entry entry : page.connections()) {
            Optional<TranslatedSource> source = page.source(rows.size());
            SharedFields shared = new SharedFields(entry);
            Integer baseIndex = firstIndex.get(shared);
            if (baseIndex == null) {
                firstIndex.put(shared, rows.size());
                rows.add(ConnectionRoutes.view(entry, source));
            } else {
                rows.add(new ShortConnection(baseIndex, entry.flow(), source));
            }
        }
        return rows;
    }

    public static final class Serializer extends JsonSerializer<ShortConnection> {
        @Override
        public void serialize(ShortConnection row, JsonGenerator json, SerializerProvider provider) throws IOException {
            Flow flow = row.flow();
            json.writeStartArray();
            json.writeNumber(row.baseIndex());
            json.writeString(flow.client().toString());
            json.writeNumber(flow.age().toSeconds());
            json.writeNumber(flow.idle().toSeconds());
            if (row.source().isPresent()) {
                json.writeString(row.source().get().peer().toString());
            } else if (flow.totals().isPresent()) {
                json.writeNull();
            }
            if (flow.totals().isPresent()) {
                Flow.Totals totals = flow.totals().get();
                json.writeNumber(totals.packetsToTarget());
                json.writeNumber(totals.bytesToTarget());
                json.writeNumber(totals.packetsToClient());
                json.writeNumber(totals.bytesToClient());
            }
            json.writeEndArray();
        }
    }
}
