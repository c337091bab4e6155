// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/** Generates random TLS ClientHellos, and splits them into random TCP segments. */
final class RandomHellos {

    private static final List<String> NAMES = List.of(SniFixture.NAME, "WWW.example.com.", "example.org");

    private RandomHellos() {}

    record Part(int from, int to) {}

    static byte[] ofBrowser(Random random, int keyShareBytes) {
        return ClientHello.records(
                ClientHello.ofBrowser(NAMES.get(random.nextInt(NAMES.size())), keyShareBytes, random),
                random.nextBoolean() ? ClientHello.MAX_RECORD_BYTES : random.nextInt(5, 300));
    }

    static byte[] mutated(Random random) {
        byte[] bytes = ofBrowser(random, 4);
        for (int changes = random.nextInt(1, 4); changes > 0; changes--) {
            int offset = random.nextInt(bytes.length);
            switch (random.nextInt(12)) {
                case 0 -> random.nextBytes(bytes);
                case 1 -> bytes = Arrays.copyOf(bytes, offset + 1);
                case 2 -> System.arraycopy(bytes, offset + 1, bytes, offset, bytes.length - offset - 1);
                case 3, 4 -> bytes[offset] = 0;
                case 5, 6 -> bytes[offset]++;
                case 7, 8 -> bytes[offset]--;
                default -> bytes[offset] = (byte) random.nextInt();
            }
        }
        return bytes;
    }

    /** Splits the bytes into three parts, adds up to three duplicate or overlapping parts, and shuffles all parts. */
    static List<Part> shuffled(Random random, byte[] bytes) {
        Part middle = randomPart(random, bytes);
        List<Part> parts =
                new ArrayList<>(List.of(new Part(0, middle.from()), middle, new Part(middle.to(), bytes.length)));
        for (int extraParts = random.nextInt(4); extraParts > 0; extraParts--) {
            parts.add(random.nextBoolean() ? parts.get(random.nextInt(3)) : randomPart(random, bytes));
        }
        Collections.shuffle(parts, random);
        return parts;
    }

    private static Part randomPart(Random random, byte[] bytes) {
        int[] bounds = random.ints(2, 0, bytes.length).sorted().toArray();
        return new Part(bounds[0], bounds[1]);
    }
}
