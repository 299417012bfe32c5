using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace CasPaxos.Client;

/// <summary>
/// Prints results on standard output and everything else on standard error, and masks passwords in messages.
/// </summary>
internal sealed class Printer(Invocation invocation, bool isJson) : IDisposable
{
    private static readonly JsonWriterOptions Relaxed = new()
    {
        // The output is for terminals and jq, never for a browser.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Stream _output = invocation.OpenOutput(isJson);
    private readonly ProgressBar _bar = new();
    private Stream? _results;

    /// <summary>True if results are printed as JSON.</summary>
    public bool Json { get; } = isJson;

    private Stream Results => _results ?? _output;

    /// <summary>Returns standard output for data. All results go to standard error from now on.</summary>
    public Stream TakeOutput()
    {
        _results ??= invocation.OpenError();
        return _output;
    }

    /// <summary>Prints a line of the result.</summary>
    public void Line(string text) => Raw(Encoding.UTF8.GetBytes(text + "\n"));

    /// <summary>Shows progress: as a bar on a terminal, and otherwise as a line on standard error.</summary>
    /// <param name="text">The progress in words.</param>
    /// <param name="share">From 0 to 1; null if the total is not known.</param>
    public void Progress(string text, double? share)
    {
        if (!_bar.TryDraw(ShellText.Reveal(text), share))
        {
            Note(text);
        }
    }

    /// <summary>Prints a line of the result. Beside JSON, it goes to standard error.</summary>
    public void Detail(string text)
    {
        Action<string> print = Json ? line => Note(line) : Line;
        print(text);
    }

    /// <summary>
    /// Prints bytes without changes. A terminal gets escapes for what it would obey or hide, and a line break if
    /// needed, so that the prompt is on its own line.
    /// </summary>
    public void Raw(ReadOnlyMemory<byte> bytes)
    {
        _bar.Erase();
        if (_results is null ? Console.IsOutputRedirected : Console.IsErrorRedirected)
        {
            Results.Write(bytes.Span);
            return;
        }

        var text = ShellText.Reveal(Encoding.UTF8.GetString(bytes.Span));
        Results.Write(Encoding.UTF8.GetBytes(text.EndsWith('\n') ? text : text + "\n"));
    }

    /// <summary>Prints one JSON object on one line.</summary>
    public void Object(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, Relaxed))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        buffer.Write("\n"u8);
        Raw(buffer.WrittenMemory);
    }

    /// <summary>Creates a JSON writer that streams to standard output.</summary>
    public Utf8JsonWriter Stream() => new(Results, Relaxed);

    /// <summary>Prints a message to standard error. If this fails, the message is lost.</summary>
    public void Note(string text) => Note(text, command: null);

    /// <summary>Does the same, and adds a command.</summary>
    /// <param name="text">The message. Passwords of connection strings in it are masked.</param>
    /// <param name="command">A shell command, which is printed without changes; null for none.</param>
    public void Note(string text, string? command)
    {
        try
        {
            _bar.Erase();
            invocation.Error.WriteLine(MessageOf(text) + (command is null ? "" : $"\n  {command}"));
        }
        catch (IOException)
        {
            // The exit code still reports the most important part.
        }
    }

    /// <summary>Returns a message as standard error gets it.</summary>
    public static string MessageOf(string text) =>
        Console.IsErrorRedirected ? Redaction.Apply(text) : ShellText.Reveal(Redaction.Apply(text));

    /// <summary>Writes bytes as text if they are UTF-8, otherwise as base64, together with the encoding.</summary>
    public static void WriteValue(Utf8JsonWriter json, ReadOnlyMemory<byte> value)
    {
        var (text, encoding) = Registers.Maintenance.ValueText.Of(value);
        json.WriteString("value", text);
        json.WriteString("encoding", encoding);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _output.Dispose();
        _results?.Dispose();
    }
}
