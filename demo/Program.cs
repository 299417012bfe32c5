using CasPaxos.Demo;
using CasPaxos.Orleans.Testing;

return ApplicationSilo.IsAskedFor(args)
    ? await ApplicationSilo.RunAsync(args, OrderLoad.Configure)
    : await DemoCommand.RunAsync(args);
