using CasPaxos.Demo;
using CasPaxos.Orleans.Testing;

if (ApplicationSilo.IsAskedFor(args))
{
    return await ApplicationSilo.RunAsync(args, OrderLoad.Configure);
}

// Many short-lived processes share the cores. They must not spend them on profiling, spinning and compiling twice.
Environment.SetEnvironmentVariable("DOTNET_TieredPGO", "0");
Environment.SetEnvironmentVariable("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
Environment.SetEnvironmentVariable("DOTNET_TC_CallCountThreshold", "400");

// Silos under load would add threads that the cores cannot serve, and leave little time to a silo that starts.
Environment.SetEnvironmentVariable("DOTNET_HillClimbing_Disable", "1");

return await DemoCommand.RunAsync(args);
