// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** The version of the PROXY protocol, whose header tells a target the client's address. */
public enum ProxyProtocol {
    V1,
    V2
}
