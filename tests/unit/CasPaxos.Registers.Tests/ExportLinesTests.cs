using System.IO.Compression;
using System.Text;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Tests;

/// <summary>An export that has been through an editor, version control or a transfer in text mode.</summary>
public sealed class ExportLinesTests
{
    // The second line is longer than the reader's buffer, and the keys contain what is undone around them.
    private static readonly string[] Keys = [" a\r\n ", "b\u2028é\uFEFF", "c\t"];
    private static readonly string Text = Write();

    private static readonly Dictionary<string, Func<string, byte[]>> Forms = new()
    {
        ["Windows"] = text => Utf8(text.Replace("\n", "\r\n")),
        ["converted twice"] = text => Utf8(text.Replace("\n", "\r\r\n")),
        ["only returns"] = text => Utf8(text.Replace('\n', '\r')),
        ["byte order mark"] = text => Utf8($"\uFEFF{text}"),
        ["empty lines"] = text => Utf8($"\n{text.Replace("\n", " \n\n")}"),
        ["PowerShell"] = text => Encoding.Unicode.GetBytes($"\uFEFF{text.Replace("\n", "\r\n")}"),
        ["big endian"] = text => Encoding.BigEndianUnicode.GetBytes($"\uFEFF{text}"),
        ["packed afterwards"] = text => Pack(Utf8(text.Replace("\n", "\r\n"))),
    };

    public static TheoryData<string> Names => [.. Forms.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_saved_form_has_the_same_registers_and_the_same_checksum(string form)
    {
        var clean = Read(Utf8(Text));

        var saved = Read(Forms[form](Text));

        Assert.Equal(Keys, saved.Keys);
        Assert.Equal((clean.Checksum, true, false), (saved.Checksum, clean.IsAsWritten, saved.IsAsWritten));
        Assert.Equal(Keys, Read(Forms[form](Text.TrimEnd())).Keys);
    }

    [Fact]
    public void Any_white_space_between_the_lines_changes_nothing()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            string Space() => random.GetString("\r\n \t", random.Next(4));

            var lines = Text.TrimEnd().Split('\n').Select(line => $"{Space()}{line}{Space()}\n");
            var text = string.Concat(lines) + Space();

            Assert.True(Keys.SequenceEqual(Read(Utf8(text)).Keys), $"seed {seed}");
        }
    }

    [Fact]
    public void What_cannot_be_undone_is_named()
    {
        var windows = Text.Replace("\n", "\r\n");
        var packed = Pack(Utf8(Text));

        Assert.Contains("ends in line 5, without a trailer", Refusal(Utf8(windows[..^4])));
        Assert.Contains("Line 5 of the file is not valid: its checksum", Refusal(Utf8(windows.Replace("c\\t", "d"))));
        Assert.Contains("text mode", Refusal([.. packed[..12], 13, .. packed[12..]]));
    }

    private static string Refusal(byte[] file) => Assert.Throws<InvalidDataException>(() => Read(file)).Message;

    private static (List<string> Keys, string Checksum, bool IsAsWritten) Read(byte[] file)
    {
        using var reader = new ExportReader(new MemoryStream(file));
        var keys = new List<string>();
        while (reader.Read() is { } line)
        {
            keys.Add(line.Key!);
        }

        return (keys, reader.Tally.Trailer.Sha256, reader.IsAsWritten);
    }

    private static string Write()
    {
        using var tally = new ExportTally();
        var text = new StringBuilder();
        Add(new ExportHeader(ExportHeader.FormatNow, ExportKind.Export, Guid.Empty, default, "", 0));
        foreach (var key in Keys)
        {
            Add(new ExportLine { Key = key, Version = 1, Value = new byte[key == Keys[0] ? 70_000 : 1] });
        }

        Add(new ExportLine { End = tally.Trailer });
        return text.ToString();

        void Add(object line)
        {
            var bytes = Documents.Write(line);
            tally.Add(bytes, line is ExportLine { Key: not null } register ? register : null);
            text.Append(Encoding.UTF8.GetString(bytes));
        }
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Pack(byte[] bytes)
    {
        var file = new MemoryStream();
        using (var packer = new GZipStream(file, CompressionLevel.Optimal))
        {
            packer.Write(bytes);
        }

        return file.ToArray();
    }
}
