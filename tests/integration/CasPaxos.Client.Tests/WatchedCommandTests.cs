using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>The code that runs the command of a lock on macOS. It uses nothing that Linux lacks.</summary>
public sealed class WatchedCommandTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-watched-");

    /// <summary>A command with a child that ignores SIGTERM, and that writes its id.</summary>
    private string[] Line =>
    [
        "sh", "-c", "sh -c 'trap \"\" TERM; echo $$ >$0.new; mv $0.new $0; exec sleep 600' $0; true",
        _folder.PathOf("id"),
    ];

    private static long Later => Environment.TickCount64 + 600_000;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_end_of_the_holder_kills_the_command_and_its_child()
    {
        using var command = Process.Start(Line[0], Line[1..]);
        using (var watchdog = await Watchdog.StartAsync())
        {
            watchdog.Send(command.Id);
            watchdog.Send(Later);
            await WaitForChildAsync();
        }

        await WaitUntilChildIsGoneAsync();
        await command.WaitForExitAsync();
        Assert.Equal(137, command.ExitCode);
    }

    [Theory]
    [InlineData(1)] // The holder is paused, and its last deadline passes.
    [InlineData(0)] // The lock is lost.
    public async Task A_command_and_its_child_end_with_their_time(long deadline)
    {
        var end = await new WatchedCommand(Line, token: null, grace: TimeSpan.FromSeconds(0.1)).RunAsync(
            () => File.Exists(_folder.PathOf("id")) ? deadline : Later, TimeSpan.FromSeconds(0.05), default);

        Assert.Equal((CommandEnd.Expired, 0), end);
        await WaitUntilChildIsGoneAsync();
    }

    [Fact]
    public async Task A_command_gets_its_token_and_gives_its_exit_code()
    {
        var command = new WatchedCommand(["sh", "-c", "exit ${CASPAXOS_FENCING_TOKEN%@*}"], "17@job", TimeSpan.Zero);

        Assert.Equal((CommandEnd.Exited, 17), await command.RunAsync(() => Later, TimeSpan.FromSeconds(1), default));
    }

    private Task WaitForChildAsync() => Eventually.HoldsAsync(() => Task.FromResult(File.Exists(_folder.PathOf("id"))));

    /// <summary>A zombie still has its folder, but no descriptors.</summary>
    private Task WaitUntilChildIsGoneAsync() => Eventually.HoldsAsync(() => Task.FromResult(
        !File.Exists($"/proc/{File.ReadAllText(_folder.PathOf("id")).Trim()}/fd/2")));
}
