using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace CasPaxos.Client.Tests;

/// <summary>How a run of the program ended.</summary>
internal sealed record CliResult(int ExitCode, byte[] Output, string Errors)
{
    public string Text => Encoding.UTF8.GetString(Output);

    /// <summary>The first line of the output.</summary>
    public string Line => Text.Split('\n')[0];

    public JsonElement Json => JsonDocument.Parse(Output).RootElement;

    /// <summary>A property of the JSON object, as text.</summary>
    public string? Field(string name) => Json.GetProperty(name).ToString();

    public override string ToString() => $"exit code {ExitCode}\n{Text}\n{Errors}";
}

/// <summary>The real program in a separate process, for signals, terminals, pipes and child processes.</summary>
internal sealed class CliProcess : IDisposable
{
    private static readonly string Program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");

    private readonly Process _process;
    private readonly MemoryStream _output = new();
    private readonly Task _outputRead;
    private readonly StringBuilder _errors = new();
    private readonly Task _errorsRead;

    private CliProcess(Process process)
    {
        _process = process;
        _outputRead = process.StandardOutput.BaseStream.CopyToAsync(_output);
        _errorsRead = ReadErrorsAsync();
    }

    /// <summary>The longest time that a command may take.</summary>
    public static TimeSpan Limit { get; } = TimeSpan.FromMinutes(3);

    /// <summary>What every run has, unless its test says otherwise.</summary>
    public static IReadOnlyDictionary<string, string> Variables { get; } = new Dictionary<string, string>
    {
        ["CASPAXOS_CONTEXT"] = Path.Combine(AppContext.BaseDirectory, "no-context.json"),
        ["CASPAXOS_TIMEOUT"] = "60", // Long, for busy machines. Tests of failures set less.
    };

    /// <summary>
    /// Starts the program with an open standard input, and without the caller's CASPAXOS variables and context file.
    /// </summary>
    public static CliProcess Start(
        IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? variables = null) =>
        StartWith(["dotnet", "exec", Program, .. arguments], variables);

    /// <summary>Runs a bash script. Its arguments are the program and the arguments of the program.</summary>
    public static async Task<CliResult> ShellAsync(string script, params string[] arguments)
    {
        using var process = StartWith(["bash", "-c", script, "bash", "dotnet", "exec", Program, .. arguments], null);
        process.CloseInput();
        return await process.EndAsync();
    }

    /// <summary>Runs the program on a terminal, whose output has the messages too. Lines end with CR LF.</summary>
    public static Task<CliResult> OnTerminalAsync(params string[] arguments) =>
        ShellAsync("""SHELL=$BASH script --quiet --return --command "$(printf '%q ' "$@")" /dev/null""", arguments);

    private static CliProcess StartWith(
        IEnumerable<string> command, IReadOnlyDictionary<string, string>? variables)
    {
        var start = new ProcessStartInfo("env", ["--default-signal=INT", .. command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("CASPAXOS_")).ToList())
        {
            start.Environment.Remove(name);
        }

        foreach (var (name, value) in Variables.Concat(variables ?? new Dictionary<string, string>()))
        {
            start.Environment[name] = value;
        }

        return new CliProcess(Process.Start(start)!);
    }

    /// <summary>Runs the program until it ends.</summary>
    public static async Task<CliResult> RunAsync(
        IEnumerable<string> arguments, byte[]? input = null, IReadOnlyDictionary<string, string>? variables = null)
    {
        using var process = Start(arguments, variables);
        await process._process.StandardInput.BaseStream.WriteAsync(input ?? []);
        process._process.StandardInput.Close();
        return await process.EndAsync();
    }

    /// <summary>Waits until the program ends.</summary>
    public async Task<CliResult> EndAsync()
    {
        using var limit = new CancellationTokenSource(Limit);
        try
        {
            await _process.WaitForExitAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            _process.Kill();
            throw new TimeoutException($"The program did not end. It said: {Errors}");
        }

        await Task.WhenAll(_outputRead, _errorsRead);
        return new CliResult(_process.ExitCode, _output.ToArray(), Errors);
    }

    /// <summary>Waits until the program has printed this text as a message.</summary>
    public async Task SaidAsync(string text)
    {
        while (!_errorsRead.IsCompleted && !Errors.Contains(text, StringComparison.Ordinal))
        {
            await Task.Delay(20);
        }

        Assert.True(Errors.Contains(text, StringComparison.Ordinal), $"The program ended. It said: {Errors}");
    }

    private string Errors
    {
        get
        {
            lock (_errors)
            {
                return _errors.ToString();
            }
        }
    }

    private async Task ReadErrorsAsync()
    {
        var buffer = new char[1024];
        while (await _process.StandardError.ReadAsync(buffer) is > 0 and var read)
        {
            lock (_errors)
            {
                _errors.Append(buffer, 0, read);
            }
        }
    }

    /// <summary>
    /// Writes a value of 256 KiB to the input, and leaves the input open. A pipe holds less. So when this returns, the
    /// program is reading, and already handles Ctrl-C.
    /// </summary>
    public async Task FeedAsync() => await _process.StandardInput.BaseStream.WriteAsync(new byte[256 * 1024]);

    /// <summary>Closes the input.</summary>
    public void CloseInput() => _process.StandardInput.Close();

    /// <summary>Sends Ctrl-C.</summary>
    public void Interrupt() => _process.Signal(PosixSignal.SIGINT);

    public void Dispose() => _process.Dispose();
}
