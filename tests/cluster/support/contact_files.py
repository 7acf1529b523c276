"""Tables of cases for the pure modules of webmail's contacts: reading files, and merging an edit. They run in a page."""
import json

from support.cluster import check

READ = """async (kind, bytes) => (await (await import("/assets/mail/transfer/read.js")).readFile(kind, Uint8Array.from(bytes))).items
    .map((item) => item.problem ?? item.lines.map(unfolded)
        .filter((line) => !/^(BEGIN|END|VERSION|PRODID|UID|N:;;;;)/.test(line)).join("|"))"""
MERGE = r"""async (theirs, from, to) => {
    const {merge} = await import("/assets/mail/contacts/vcard.js");
    const {text, conflicts} = merge(`${theirs}\nEND:VCARD`, [{from: parseLines(from)[0], to: parseLines(to)[0]}]);
    return [text.split("\r\n").slice(0, -2).join("|"), conflicts.length > 0];
}"""
CARDS = [
    ("sep=;\nMy contacts\n\nName;Mobile Phone;Spouse\n\"Zoë; \"\"Z\"\"\";'+65 1;Al\n;;\n".encode("utf-16"),
     ['FN:Zoë\\; "Z"|TEL;TYPE=CELL:+65 1|NOTE:Spouse: Al']),
    (b"Name,Labels,E-mail 1 - Label,E-mail 1 - Value,Address 1 - City,Address 1 - Formatted\r"
     b"A,Golf ::: * myContacts,* Work,a@x ::: b@x,Rome,Rome",
     ["FN:A|EMAIL;TYPE=WORK:a@x|EMAIL;TYPE=WORK:b@x|ADR:;;;Rome;;;|CATEGORIES:Golf"]),
    (b"Name\tBirthday\nA\t3/4/1990\nB\t31/12/1990\nC\t0/0/00\nC\t\nD\t4 Mar 1990\nE\t3/4/90",
     ["FN:A|BDAY:1990-04-03", "FN:B|BDAY:1990-12-31", "FN:C", "FN:D|BDAY:1990-03-04", "FN:E|NOTE:Birthday: 3/4/90"]),
    *((f"{header}\r\n{family},{given},{company},a@x,1\r\n".encode(charset),
       [f"N:{family};{given};;;|ORG:{company};|EMAIL:a@x|TEL;TYPE=CELL:1|FN:{family}{given}"])
      for charset, header, family, given, company in (
        ("gb18030", "姓,名,单位,电子邮件地址,移动电话", "王", "𠮷明", "华南水泵"),
        ("big5", "姓氏,名字,公司,電子郵件地址,行動電話", "許", "功蓋", "四海"),  # with the bytes of a backslash and a bar
        ("shift_jis", "姓,名,会社名,電子メール アドレス,携帯電話", "山田", "太郎", "ソニー"),
        ("euc-kr", "성,이름,회사,전자 메일 주소,휴대폰", "김", "민준", "한강"))),
    ("Name\nZoë Müller".encode("cp1252"), ["FN:Zoë Müller"]),
    (b"Name,Home Phone\nA,6.58E+09", ["A spreadsheet has rounded its phone number."]),
    (b"BEGIN:VCARD\nVERSION:2.1\nN;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:=E9=99=88;=E4=\n=BC=9F\nTEL;CELL:1\nEND:VCARD",
     ["N:陈;伟|TEL;TYPE=CELL:1|FN:陈伟"]),
    (b"BEGIN:VCARD\nFN:Cut\nBEGIN:VCARD\nUID:1\nFN:Zo\xc3\r\n \xab\nEND:VCARDBEGIN:VCARD\nUID:1\nFN:B\nEND:VCARD",
     ["It is incomplete.", "FN:Zoë", "An earlier entry has the same identifier (UID)."]),
]
SERIES = (b"BEGIN:VCALENDAR METHOD:PUBLISH BEGIN:VEVENT BEGIN:VALARM UID:b END:VALARM UID:a DTSTART;TZID=Z:1 END:VEVENT "
          b"BEGIN:VEVENT UID:b DTSTART:2 END:VEVENT BEGIN:VEVENT UID:a RECURRENCE-ID:3 END:VEVENT BEGIN:VTIMEZONE TZID:Z END:VTIMEZONE")
# The newest card, our line before and after the edit, the result, and whether that is a conflict.
MERGES = [
    ("a.TEL;TYPE=home:1\nTEL:2", "TEL:1", "TEL:3", "a.TEL;TYPE=home:3|TEL:2", False),
    ("TEL;TYPE=work:1\nTEL;TYPE=fax:1", "TEL;TYPE=fax:1", "", "TEL;TYPE=work:1", False),
    ("TEL:3", "TEL:1", "TEL:3", "TEL:3", False),
    ("TEL:3", "", "TEL:3", "TEL:3", False),
    ("TEL:2", "TEL:1", "", "TEL:2", False),
    ("TEL:2", "TEL:1", "TEL:3", "TEL:2|TEL:3", True),
    ("NOTE:theirs", "", "NOTE:ours", "NOTE:ours", True),
    ("NOTE:theirs", "NOTE:old", "", "", True),
]


def check_all(page):
    def case(function, arguments, wanted):
        got = page.run(f"import('/assets/mail/dav/lines.js').then(({{parseLines, unfolded}}) => ({function})(...{json.dumps(arguments)}))")
        check(got == wanted, f"{got!r} instead of {wanted!r}")
    for data, wanted in CARDS:
        case(READ, ["addressbook", list(data)], wanted)
    case(READ, ["calendar", list(SERIES.replace(b" ", b"\n"))], ["TZID:Z|DTSTART;TZID=Z:1|RECURRENCE-ID:3", "DTSTART:2"])
    for *arguments, text, is_conflict in MERGES:
        case(MERGE, arguments, [text, is_conflict])
