using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>Input that would not fit into the memory is refused with its limit.</summary>
public sealed class LargeInputTests : IDisposable
{
    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Theory]
    [InlineData("CASPAXOS_SECRET_FILE", "65,536 bytes", "--nodes", "http://127.0.0.1:1")]
    [InlineData("CASPAXOS_TOKEN_FILE", "65,536 bytes", "--gateway", "127.0.0.1:1")]
    [InlineData("CASPAXOS_TLS_CERTIFICATE", "16,777,216 bytes", "--gateway", "127.0.0.1:1")]
    [InlineData("CASPAXOS_TLS_CA", "16,777,216 bytes", "--gateway", "127.0.0.1:1")]
    [InlineData("CASPAXOS_CONTEXT", "16,777,216 bytes")]
    public async Task A_file_of_400_MB_is_refused_in_little_memory(string variable, string limit, params string[] more)
    {
        var path = _scope.PathOf("large");
        using (var file = File.Create(path))
        {
            file.SetLength(400_000_000);
        }

        var result = await CliProcess.RunAsync(
            ["get", "k", .. more],
            variables: new Dictionary<string, string> { [variable] = path, ["DOTNET_GCHeapHardLimit"] = "C000000" });

        Assert.True(result.ExitCode == ExitCodes.Usage, $"{result}");
        Assert.Contains(limit, result.Errors);
        Assert.Contains(path, result.Errors);
    }

    [Fact]
    public void A_file_may_reach_its_limit_and_a_device_without_an_end_is_refused()
    {
        var path = _scope.PathOf("full");
        File.WriteAllText(path, new string('x', 5000));

        Assert.Equal(5000, SmallFile.ReadText(path, 5000).Length);
        Assert.Throws<FileTooLargeException>(() => SmallFile.ReadText(path, 4999));
        Assert.Throws<FileTooLargeException>(() => SmallFile.ReadText("/dev/zero", 5000));
    }

    [Fact]
    public void A_log_takes_a_million_lines_at_once_and_no_more()
    {
        var text = new byte[20_000_000];
        Array.Fill(text, (byte)'\n');

        Assert.Equal(1_000_000, LogEntryCommands.SplitLines(text.AsMemory(..1_000_000)).Count);
        var refusal = Assert.Throws<CommandFailedException>(() => LogEntryCommands.SplitLines(text));
        Assert.Contains("at most 1000000 lines", refusal.Message);
    }
}
