using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>A silo process that is the only node of its cluster.</summary>
internal static class LoneNode
{
    public static async Task<SiloProcess> StartAsync(
        TemporaryFolder folder, Uri node, string[] launcher, params (string Name, string Value)[] more)
    {
        var settings = TestNodes.SettingsOf([node], node: 0, folder.PathOf("data"));
        settings["Silo:SiloPort"] = $"{FreePorts.Next()}";
        settings["Silo:GatewayPort"] = $"{FreePorts.Next()}";
        settings["Silo:HttpUrl"] = $"http://127.0.0.1:{FreePorts.Next()}";
        foreach (var (name, value) in more)
        {
            settings[name] = value;
        }

        var silo = SiloProcess.Start(settings, folder.PathOf("silo.log"), launcher: launcher);
        await silo.WaitUntilListeningAsync(node);
        await TestNodes.InitializeAsync([node]);
        await silo.WaitUntilReadyAsync();
        return silo;
    }

    public static Task WaitForLogAsync(this SiloProcess silo, string text) => Eventually.ReachedAsync(
        () => Task.FromResult(silo.Id is null ? throw new InvalidOperationException(silo.ReadLog()) : silo.ReadLog()),
        log => log.Contains(text, StringComparison.Ordinal));
}
