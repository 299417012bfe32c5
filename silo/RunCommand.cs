namespace CasPaxos.Silo;

/// <summary><c>run</c>: runs one silo until it is stopped.</summary>
internal static class RunCommand
{
    public static async Task<int> RunAsync(
        IReadOnlyList<string> arguments, CancellationToken cancellationToken, Action<ISiloBuilder>? configure = null)
    {
        try
        {
            SpareThreads.Start();
            await using var application = SiloApplication.Build(arguments, configure);
            LocalSilo.FollowParent(application.Lifetime);
            if (await StartAsync(application, cancellationToken))
            {
                await application.WaitForShutdownAsync(CancellationToken.None);
            }

            return ExitCodes.Done;
        }
        catch (SettingsException wrong)
        {
            return ConsoleText.Complain(wrong.Message, ExitCodes.WrongSettings);
        }
        catch (OrleansConfigurationException wrong)
        {
            return ConsoleText.Complain(SettingsException.From(wrong).Message, ExitCodes.WrongSettings);
        }
        catch (StartException failure)
        {
            return ConsoleText.Complain(failure.Message, ExitCodes.NotStarted);
        }
#pragma warning disable CA1031 // An operator needs only the message. The causes are in the log.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return ConsoleText.Complain($"the silo failed: {ConsoleText.Describe(failure)}", ExitCodes.Failed);
        }
    }

    /// <returns>False if the silo was stopped during its start, which can wait long for other silos.</returns>
    private static async Task<bool> StartAsync(WebApplication application, CancellationToken cancellationToken)
    {
        var services = application.Services;
        ListenCheck.Run(services.GetRequiredService<SiloHostOptions>());
        try
        {
            await application.StartAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (application.Lifetime.ApplicationStopping.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception failure) when (failure is not OrleansConfigurationException)
        {
            throw new StartException($"the silo did not start: {ConsoleText.Describe(failure)}");
        }

        services.GetRequiredService<StartLog>().Started = true;
        return true;
    }
}

/// <summary>The silo did not start; the message tells an operator why.</summary>
internal sealed class StartException(string message) : Exception(message);
