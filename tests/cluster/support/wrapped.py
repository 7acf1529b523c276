"""Wrapped mail: winmail.dat (MS-OXTNEF) and opaque S/MIME signatures."""
import os
import struct
import subprocess

# The first example of MS-OXRTFCP.
RTF = b"{\\rtf1\\ansi\\ansicpg1252\\pard hello world}\r\n"
COMPRESSED_RTF = bytes.fromhex("2d0000002b0000004c5a4675f1c5c7a703000a007263706731323542320af32068656c090020627705b06c647d0a800fa0")
# The content of an RTF document, and its text.
RTF_TEXTS = [
    (rb"{\fonttbl{\f0 Arial;}}{\colortbl;\red0;}{\*\generator X;}a\tab b\par" b"\r\n" rb"\{c\}\\ \ldblquote\'e9\'80",
     "a\tb\n{c}\\ “é€"),
    (rb"\ansicpg936\deff0{\fonttbl{\f1\fcharset204{\*\fname A;}A;}{\f2\fcharset136 B;}}\'c4\'e3{\f1\'e4\'e0}\'ba" b"\r\n"
     rb"\'c3\f2\'b3\\\'a5|\plain\'ba\'c3", "你да好許四好"),
    (rb"\u20320?{\uc2\u-27068\'d6\'d0}\u-10179?\u-8704?\uc0\u233 x\u-10179 y", "你附😀éx\ufffdy"),
    (rb"{\field{\*\fldinst HYPERLINK x}{\fldrslt link}}{\pict\bin3 }}}}{\v hidden} a\cell b\row", "link a\tb"),
    (rb"\fromhtml1{\*\htmltag64 <p title=\'e9>}\htmlrtf{\plain no\par}\htmlrtf0 a{\*\htmltag84 &lt;}\htmlrtf <\htmlrtf0"
     rb"{\*\mhtmltag1 <img>}", "<p title=é>a&lt;"),
    (rb"\fromtext{\*\htmltag1 <b>}<i>\ansicpg7\'e9\bin-5 }}}", "<i>é"),
    (b"a" + b"{" * 1000 + b"b", "a"),
]


def uncompressed(rtf):
    return struct.pack("<II4sI", len(rtf) + 12, len(rtf), b"MELA", 0) + rtf


def attribute(level, tag, data):
    return struct.pack("<BII", level, tag, len(data)) + data + struct.pack("<H", sum(data) & 0xffff)


def properties(values):
    """values: bytes or text by property tag. A named property with two numbers comes first, which a reader must skip."""
    out = struct.pack("<II16xII4sIII", len(values) + 1, 0x80011003, 1, 2, b"x", 2, 7, 8)
    for tag, value in values.items():
        data = (value + "\0").encode("utf-16le") if isinstance(value, str) else value
        out += struct.pack("<III", tag, 1, len(data)) + data + bytes(-len(data) % 4)
    return out


def attachment(name, data, more=None):
    return (attribute(2, 0x69002, bytes(14)) + attribute(2, 0x18010, name.encode("gbk") + b"\0") + attribute(2, 0x6800f, data) +
            attribute(2, 0x69005, properties(more or {})))


def tnef(values, *attachments):
    """In the code page of Simplified Chinese."""
    return (struct.pack("<IH", 0x223e9f78, 1) + attribute(1, 0x69007, struct.pack("<II", 936, 0)) +
            attribute(1, 0x69003, properties(values)) + b"".join(attachments))


def signed(directory, content, *options):
    """By the openssl command, with a self-signed certificate."""
    key = os.path.join(directory, "signer.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key,
                    "-out", key + ".crt", "-subj", "/CN=Dave"], capture_output=True, check=True)
    return subprocess.run(["openssl", "cms", "-sign", "-nodetach", "-binary", "-signer", key + ".crt", "-inkey", key, *options],
                          input=content, capture_output=True, check=True).stdout
