using Xunit.v3;

// The default order depends on the path of the checkout. A failure must repeat in another one.
[assembly: TestClassOrderer<UnorderedTestClassOrderer>]
[assembly: TestMethodOrderer<UnorderedTestMethodOrderer>]
[assembly: TestCaseOrderer<UnorderedTestCaseOrderer>]
